/** Configurations for rehearsals, and the built command. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { execa } from 'execa';
import { hostNames } from '../../src/lab/lab-configuration';
import { type Report } from '../../src/rehearse/report/report';

export const QUORUM = 'options { quorum majority; }';
export const FENCING = 'net { fencing resource-and-stonith; } handlers { fence-peer "touch fenced"; }';

export function resourceText(
  disks: number,
  diskless: number,
  sections = '',
  names = hostNames(disks + diskless),
): string {
  const hosts = names.map(
    (name, id) =>
      `on "${name}" { node-id ${id}; disk ${id < disks ? '/dev/sdb' : 'none'}; address 10.0.0.${id + 1}:7788; }`,
  );
  const mesh =
    names.length > 1 ? `connection-mesh { hosts ${names.map((name) => `"${name}"`).join(' ')}; }` : '';
  return ['resource r0 {', sections, 'device minor 0; meta-disk internal;', ...hosts, mesh, '}\n'].join('\n');
}

export const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-rehearse-'));
afterAll(() => fs.rmSync(folder, { recursive: true, force: true }));

let files = 0;
export function fileWith(text: string, extension = 'conf'): string {
  const file = path.join(folder, `${++files}.${extension}`);
  fs.writeFileSync(file, text);
  return file;
}

export async function udrbd(
  ...words: readonly string[]
): Promise<{ exitCode: number | undefined; stdout: string; stderr: string }> {
  const program = path.join(__dirname, '../../bin/udrbd');
  const { exitCode, stdout, stderr } = await execa(process.execPath, [program, ...words], {
    cwd: folder,
    reject: false,
  });
  return { exitCode, stdout, stderr };
}
export const rehearse = (text: string, ...words: readonly string[]): ReturnType<typeof udrbd> =>
  udrbd('rehearse', '--config', fileWith(text), ...words);

export async function reportFor(
  text: string,
  ...words: readonly string[]
): Promise<Report & { exitCode: number | undefined }> {
  const { exitCode, stdout, stderr } = await rehearse(text, '--format', 'json', ...words);
  expect(stderr).toBe('');
  return { ...(JSON.parse(stdout) as Report), exitCode };
}
