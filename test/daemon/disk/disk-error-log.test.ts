import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { DiskErrorLog } from '../../../src/daemon/disk/disk-error-log';
import { FileDisks } from '../../../src/daemon/disk/file-disks';
import { InputQueue } from '../../../src/daemon/network/input-queue';
import { Errno, type Log } from '../../../src/engine/ports';
import { diskDone, mustOpen, throwing } from '../port-waiters';

function errorLog(): { errors: DiskErrorLog; log: Log; lines: string[] } {
  const lines: string[] = [];
  const log: Log = { write: (level, line) => void (level === 'info' || lines.push(`${level}: ${line}`)) };
  return { errors: new DiskErrorLog(log), log, lines };
}

test('an error has the name that the operating system gives it, once', () => {
  const { errors, lines } = errorLog();
  for (let i = 0; i < 3; i++) errors.failed('/d', 'write', 4096, os.constants.errno.ENOSPC);
  errors.failed('/d', 'flush', undefined, os.constants.errno.EDQUOT);
  errors.failed('/d', 'flush', 0, Errno.EOPNOTSUPP);
  expect(lines).toEqual([
    'error: disk /d: write at byte 4096 failed: No space left on device (ENOSPC)',
    expect.stringMatching(/^error: disk \/d: flush failed: .+ \(EDQUOT\)$/),
  ]);
});

test('a disk that has become shorter says so when it is read', async () => {
  const { log, lines } = errorLog();
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-disk-'));
  const file = path.join(folder, 'disk');
  fs.writeFileSync(file, new Uint8Array(65536), { mode: 0o600 });
  const disk = await mustOpen(new FileDisks(new InputQueue(throwing), log), file);
  fs.truncateSync(file, 4096);
  expect(await diskDone((w) => disk.read(8192, new Uint8Array(4096), w))).toBe(Errno.EIO);
  expect(lines).toEqual([
    `error: disk ${file}: the file was shortened from 65536 to 4096 bytes, so all I/O on it fails`,
    `error: disk ${file}: read at byte 8192 failed: Input/output error (EIO)`,
  ]);
  fs.rmSync(folder, { recursive: true });
});
