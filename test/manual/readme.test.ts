/** The README's first fail-over, typed as it stands. */
import fs from 'node:fs';
import path from 'node:path';
import { withPrograms } from '../programs';
import { endOf, LabUser } from '../e2e/lab-user';

const root = path.resolve(__dirname, '../..');
const user = new LabUser();
afterAll(() => user.leave());

withPrograms('qemu-io')("the README's fail-over prints what the README shows", async () => {
  const readme = fs.readFileSync(path.join(root, 'README.md'), 'utf8');
  const lines = /^```console\n([^]*?)\n```/m.exec(readme)?.[1]?.split('\n') ?? [];
  const commands = lines.filter((line) => line.startsWith('$ ')).map((line) => line.slice(2));
  const shown = lines.filter((line) => !line.startsWith('$ ')).flatMap((line) => line.split('...'));
  expect(commands).toContain('udrbd lab power-off alpha');
  fs.symlinkSync(path.join(root, 'bin'), path.join(user.folder, 'bin'));
  const PATH = `${path.dirname(process.execPath)}:${process.env.PATH}`;
  const { code, text } = await endOf(user.spawn(['bash', '-ec', commands.join('\n')], { PATH }));
  expect(`${code} ${text}`).toMatch(/^0 /);
  expect(shown.filter((part) => !text.includes(part))).toEqual([]);
});
