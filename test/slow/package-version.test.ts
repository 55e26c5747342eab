import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { areInstalled } from '../programs';

const root = path.resolve(__dirname, '../..');
const hasDpkg = areInstalled('dpkg-deb');

const run = (program: string, ...words: readonly string[]): string =>
  execFileSync(program, words, {
    cwd: root,
    encoding: 'utf8',
    env: { ...process.env, DPKG_DEB_COMPRESSOR_TYPE: 'none' },
  }).trim();

(hasDpkg ? test : test.skip)(
  'the Debian package has the version that its programs print, which is an upgrade from 0.1.0',
  () => {
    const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-deb-'));
    try {
      const version = run(
        'dpkg-deb',
        '--field',
        run(process.execPath, 'scripts/make-deb.cjs', folder),
        'Version',
      );
      expect(version).toBe(run('bin/udrbd', '--version'));
      expect(spawnSync('dpkg', ['--compare-versions', version, 'gt', '0.1.0']).status).toBe(0);
    } finally {
      fs.rmSync(folder, { recursive: true });
    }
  },
  120_000,
);
