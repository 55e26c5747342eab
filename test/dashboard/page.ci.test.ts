/** The page in Chromium. With UDRBD_SCREENSHOTS=FOLDER it leaves pictures there; `lost-node.png` is the one of the manual. */
import { once } from 'node:events';
import fs from 'node:fs';
import { type AddressInfo } from 'node:net';
import path from 'node:path';
import { type Browser, chromium, type Page } from 'playwright-core';
import { dashboardServer } from '../../src/dashboard/server';
import { makeReport } from '../../src/status/make-report';
import { LabUser, program } from '../e2e/lab-user';
import { withPrograms } from '../programs';
import { NOW, sampleAnswers } from '../status/sample-cluster';
import { until } from '../until';

const CHROMIUM = '/usr/bin/chromium';
const inChromium = withPrograms(CHROMIUM, 'qemu-io');
let browser: Browser | undefined;
afterAll(() => browser?.close());

/** `faults`: errors of the page, and requests to other servers. */
async function open(address: string): Promise<{ page: Page; faults: string[] }> {
  browser ??= await chromium.launch({ executablePath: CHROMIUM });
  const [page, faults] = [await browser.newPage({ viewport: { width: 1100, height: 700 } }), [] as string[]];
  page.setDefaultTimeout(90_000);
  page.on('pageerror', (error) => faults.push(error.message));
  page.on(
    'request',
    (request) => new URL(request.url()).origin === new URL(address).origin || faults.push(request.url()),
  );
  await page.goto(address);
  return { page, faults };
}

async function picture(page: Page, name: string, fullPage = true): Promise<void> {
  const folder = process.env.UDRBD_SCREENSHOTS;
  if (folder !== undefined) await page.screenshot({ path: path.join(folder, `${name}.png`), fullPage });
}
const shows = (page: Page, text: string | RegExp) =>
  page.getByText(text).filter({ visible: true }).first().waitFor();
const fitsItsWidth = (page: Page) => page.evaluate('document.documentElement.scrollWidth <= innerWidth');

inChromium('it follows a fail-over in a lab, and says when its data are old', async () => {
  const user = new LabUser();
  const write = (host: string) =>
    user.must(
      'exec',
      host,
      '--',
      'sh',
      '-c',
      'qemu-io -f raw -c "write -P 7 0 8M" -c flush -c "read 0 4M" "$UDRBD_DEVICE"',
    );
  await user.must(
    'up',
    '--hosts=3',
    '--resources=3',

    '--option=quorum=majority',
    '--option=cram-hmac-alg=sha256',
    '--option=shared-secret=hush-hush',
  );
  const server = user.spawn([process.execPath, program, 'dashboard', '--port=0']);
  try {
    await until(
      () => server.output,
      () => server.stdout.includes('Ctrl-C'),
    );
    const address = /http\S+/.exec(server.stdout)?.[0] ?? '';
    for (const place of ['/', '/state', '/state?token=wrong'])
      expect((await fetch(new URL(place, address))).status).toBe(401);
    expect((await fetch(address, { method: 'POST' })).status).toBe(405);
    expect(await (await fetch(address.replace('/?', '/state?resource=r0&'))).text()).not.toContain(
      'hush-hush',
    );
    const { page, faults } = await open(address);
    await shows(page, 'Healthy');
    await write('alpha');

    await user.must('power-off', 'alpha');
    await page
      .getByRole('img', {
        name: /alpha: does not answer.*alpha and beta: not connected.*alpha and gamma: not connected/,
      })
      .waitFor();
    await user.until('beta.disk=UpToDate', 'gamma.disk=UpToDate');
    await until(
      'beta is Primary',
      async () => (await user.attempt('exec', 'beta', '--', 'drbdadm', 'primary', 'r0')).code === 0,
    );
    await page.getByRole('row', { name: /^r0 warning beta 2\/3/ }).waitFor();
    await picture(page, 'lost-node');

    await page.getByRole('table').getByRole('link', { name: 'r0' }).click();
    await write('beta');
    await until('the graphs have the write', async () => {
      const { detail } = JSON.parse(await (await fetch(address.replace('/?', '/state?resource=r0&'))).text());
      return ['writeBytes', 'readMs', 'flushMs'].every((key) =>
        detail.samples.some((one: Record<string, number>) => Number(one[key]) > 0),
      );
    });
    for (const host of ['beta', 'gamma'])
      await user.must('exec', host, '--', 'drbdadm', 'pause-sync', 'r0:alpha');
    await user.must('start', 'alpha');
    await page.getByRole('progressbar', { name: 'resync of alpha' }).waitFor();
    await shows(page, 'asked for: pause-sync');
    await page.emulateMedia({ colorScheme: 'dark' });
    await picture(page, 'resource-dark');
    await page.setViewportSize({ width: 360, height: 700 });
    await until('it fits a phone', async () => (await fitsItsWidth(page)) === true);
    await picture(page, 'resource-phone');
    for (const host of ['beta', 'gamma'])
      await user.must('exec', host, '--', 'drbdadm', 'resume-sync', 'r0:alpha');
    await shows(page, 'Healthy');

    server.child.kill();
    await shows(page, /These data are old/);
    expect(await page.getByRole('status').textContent()).toBe('State unknown');
    await picture(page, 'old', false);
    expect(faults).toEqual([]);
  } finally {
    server.child.kill();
    await user.must('down');
    await user.leave();
  }
});

inChromium(
  '300 resources can be searched and sorted by keyboard on a phone, and names are text',
  async () => {
    const name = '<b id=bold>&"#';
    const cluster = [name, ...Array.from({ length: 299 }, (_, index) => `r${index}`)].map((one) =>
      sampleAnswers(one),
    );
    cluster[200].hosts[0].duties.mounts = [];
    const report = makeReport(cluster, NOW);
    const html = fs.readFileSync(path.join(__dirname, '../../dist/dashboard.html'), 'utf8');
    const server = dashboardServer(html, 'token', () => ({ report, ageSeconds: 0 }));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    try {
      const { page, faults } = await open(
        `http://127.0.0.1:${(server.address() as AddressInfo).port}/?token=token`,
      );
      const first = (text: string) =>
        page.locator('tbody tr:first-child').getByRole('link', { name: text, exact: true }).waitFor();
      await first('r199');
      await picture(page, 'many', false);
      await page.setViewportSize({ width: 360, height: 1000 });
      expect(await fitsItsWidth(page)).toBe(true);
      await picture(page, 'many-phone', false);
      for (const key of ['Tab', 'Tab', 'Tab', 'Enter', 'Enter']) await page.keyboard.press(key);
      await first('r298');
      await page.keyboard.press('Shift+Tab');
      await page.keyboard.type('bold');
      await shows(page, '1 of 300');
      await page.getByRole('link', { name }).press('Enter');
      await page.getByRole('heading', { name }).waitFor();
      expect([await page.locator('#bold').count(), faults]).toEqual([0, []]);
    } finally {
      server.close();
      server.closeAllConnections();
    }
  },
);
