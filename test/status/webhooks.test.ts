import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { deliver } from '../../src/status/notify/targets';
import { payloadFor } from '../../src/status/notify/webhook-formats';
import { withPrograms } from '../programs';
import { makeCertificates } from '../security/certificates';

function messageWith(count: number) {
  const headlines = Array.from(
    { length: count },
    (_, index) => `CRITICAL größe${index} on <n2>: its disk has failed`,
  );
  const text = headlines.map((line) => `${line}\n${'    drbdadm adjust r0 && true\n'.repeat(25)}`).join('\n');
  return { subject: `udrbd: ${headlines[0]}`, text, headlines, begun: [], ended: [] };
}
const cardText = (body: string) => JSON.parse(body).attachments[0].content.body[1].inlines[0].text;

describe.each([
  ['https://hooks.slack.com/services/KEY', (body: string) => JSON.parse(body).text, 4000],
  ['https://discord.com/api/webhooks/1/KEY', (body: string) => JSON.parse(body).content, 2000],
  ['https://discord.com/api/webhooks/1/KEY/slack', (body: string) => JSON.parse(body).text, 2000],
  ['https://a.environment.api.powerplatform.com/workflows/KEY', cardText, 20_000],
  ['https://ntfy.sh/topic', (body: string) => body, 4095],
  ['https://push.example.com/topic#ntfy', (body: string) => body, 4095],
])('%s', (address, textOf, limit) => {
  const shown = (count: number): string => textOf(payloadFor(new URL(address), messageWith(count)).body);

  test('gets the commands for one problem, and names each of twenty', () => {
    expect(shown(1)).toContain('    drbdadm adjust r0');
    for (let index = 0; index < 20; index++) expect(shown(20)).toContain(`größe${index} on`);
  });
  test('never gets more than it takes', () => {
    for (const count of [1, 2, 5, 20, 2000])
      expect(Buffer.byteLength(shown(count))).toBeLessThanOrEqual(limit);
    expect(shown(2000)).toMatch(/and \d+ more/);
  });
});

test('Slack is sent no markup of a name', () => {
  expect(payloadFor(new URL('https://hooks.slack.com/x'), messageWith(1)).body).not.toContain('<n2>');
});

describe('on the way', () => {
  const { env } = process;
  const servers: http.Server[] = [];
  beforeEach(() => void (process.env = {}));
  afterEach(() => {
    process.env = env;
    for (const server of servers.splice(0)) server.close();
  });
  async function listening(server: http.Server): Promise<string> {
    servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return `127.0.0.1:${(server.address() as net.AddressInfo).port}`;
  }

  withPrograms('openssl')('an own authority and a proxy are used, and a stranger is refused', async () => {
    const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-webhook-'));
    const file = (name: string) => path.join(folder, 'keys', `${name}.pem`);
    process.env.PATH = env.PATH;
    makeCertificates(path.join(folder, 'keys'), [
      { name: 'chat', names: ['IP:127.0.0.1'], usage: ['serverAuth'] },
    ]);
    const keys = { cert: fs.readFileSync(file('chat-cert')), key: fs.readFileSync(file('chat-key')) };
    const chat = await listening(https.createServer(keys, (_, response) => response.end()));
    const tunnels: unknown[] = [];
    const proxy = http.createServer().on('connect', ({ url }, near) => {
      tunnels.push(url);
      const far = net.connect(Number(chat.split(':')[1]), '127.0.0.1').on('error', () => near.destroy());
      near.on('error', () => far.destroy()).write('HTTP/1.1 200 OK\r\n\r\n');
      near.pipe(far).pipe(near);
    });
    const send = () => deliver(`https://${chat}/hooks/KEY`, messageWith(1));
    expect(await send()).toMatch(/cannot be reached: .*certificate$/);
    Object.assign(process.env, { CURL_CA_BUNDLE: file('ca-cert'), ALL_PROXY: await listening(proxy) });
    expect([await send(), tunnels]).toEqual([undefined, [chat]]);
    process.env.no_proxy = '127.0.0.1';
    expect([await send(), tunnels]).toEqual([undefined, [chat]]);
    fs.rmSync(folder, { recursive: true });
  });

  test('a proxy that refuses is named, without its password', async () => {
    const proxy = await listening(
      http.createServer().on('connect', (_, near) => near.end('HTTP/1.1 403 No\r\n\r\n')),
    );
    process.env.https_proxy = `http://me:hidden@${proxy}`;
    const failure = await deliver('https://127.0.0.1:1/hooks/KEY', messageWith(1));
    expect(failure).toContain(`the proxy is ${proxy}`);
    expect(failure).not.toMatch(/hidden|KEY/);
  });
});
