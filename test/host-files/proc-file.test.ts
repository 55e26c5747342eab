import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { procFilePath, writeProcFile } from '../../src/host-files/proc-file';

test('who reads proc-drbd while a daemon writes it finds a whole text', () => {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-proc-file-'));
  try {
    writeProcFile(directory, 'one');
    const reader = fs.openSync(procFilePath(directory), 'r');
    writeProcFile(directory, 'two');
    expect(fs.readFileSync(reader, 'latin1')).toMatch(/^version: .*\n.* udrbd one, .*\nTransports .*\n$/);
    expect(fs.readFileSync(procFilePath(directory), 'latin1')).toContain(' udrbd two, ');
    expect(fs.readdirSync(directory)).toEqual(['proc-drbd']);
    fs.closeSync(reader);
  } finally {
    fs.rmSync(directory, { recursive: true });
  }
});
