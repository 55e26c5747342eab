/** The page of `udrbd rehearse --format html` in Chromium, at the width of a phone and of a desktop. */
import path from 'node:path';
import { execa } from 'execa';
import { withPrograms } from '../programs';
import { fileWith, folder, rehearse, resourceText } from '../rehearse/configurations';

const NAME = '<img/src=x>&amp;';

/** Runs in a page that shows the report in a frame of each width. */
const measure = `onload = () => {
  const results = [...document.querySelectorAll('iframe')].map(({ contentDocument: page, contentWindow: view }) => ({
    overflows: page.documentElement.scrollWidth > view.innerWidth,
    foreign: page.querySelectorAll('img, script, link, [src]').length + view.performance.getEntriesByType('resource').length,
    deadLinks: [...page.links].filter((link) => !page.querySelector(link.getAttribute('href'))).length,
    rows: page.querySelectorAll('#cases tbody tr').length,
    pictures: [...page.querySelectorAll('.timeline')].filter((table) => table.offsetHeight > 100).length,
    columns: [...page.querySelectorAll('#cases th')].filter((cell) => cell.offsetWidth > 0).length,
    verdict: page.querySelector('#verdict').innerText,
    firstPicture: page.querySelector('.timeline').innerText,
  }));
  document.body.textContent = 'RESULT ' + encodeURIComponent(JSON.stringify(results)) + ' ';
};`;

withPrograms('chromium')(
  'the page fits both widths, needs nothing else, and shows names as text',
  async () => {
    const { stdout: page } = await rehearse(
      resourceText(2, 0, '', ['alpha', NAME]),
      '--failures',
      '1',
      '--format',
      'html',
    );
    const source = page.replaceAll('&', '&amp;').replaceAll('"', '&quot;');
    const frames = [360, 1280].map(
      (width) => `<iframe width="${width}" height="800" srcdoc="${source}"></iframe>`,
    );
    const file = fileWith(
      `<!doctype html><meta charset="utf-8">${frames.join('')}<script>${measure}</script>`,
      'html',
    );
    const { stdout } = await execa('chromium', [
      ...'--headless --disable-gpu --disable-quic --no-first-run --disable-sync'.split(' '),
      ...'--disable-background-networking --disable-component-update'.split(' '),
      ...(process.getuid?.() === 0 ? ['--no-sandbox'] : []),
      `--user-data-dir=${path.join(folder, 'browser')}`,
      '--dump-dom',
      `file://${file}`,
    ]);
    const [narrow, wide] = JSON.parse(
      decodeURIComponent(/<body>RESULT (\S+)/.exec(stdout)?.[1] ?? '[]'),
    ) as Record<string, unknown>[];
    const cases = page.split('<section').length - 1;
    expect(cases).toBeGreaterThan(1);
    const both = { overflows: false, foreign: 0, deadLinks: 0, rows: cases, pictures: cases };
    expect(narrow).toMatchObject({ ...both, columns: 3 });
    expect(wide).toMatchObject({ ...both, columns: 6 });
    expect(wide?.verdict).toMatch(/Split brain\s+possible/);
    expect(wide?.firstPicture).toContain(`flushed on alpha, ${NAME}`);
    expect(wide?.firstPicture).toContain('StandAlone');
  },
);
