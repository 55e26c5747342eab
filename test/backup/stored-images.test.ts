import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { archiveHeader, memberOf } from '../../src/backup/archive';
import { Checksum } from '../../src/backup/checksum';
import { contentsOf } from '../../src/backup/contents';
import { descriptionText, parseDescription } from '../../src/backup/description';
import { adviceOnFormat } from '../../src/backup/restore/other-formats';
import { withPrograms } from '../programs';

const MiB = 1 << 20;
const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-images-'));
afterAll(() => fs.rmSync(folder, { recursive: true }));

function made(script: string): Buffer {
  execFileSync('sh', ['-c', `rm -f image; truncate -s 20M image; ${script}`], { cwd: folder, stdio: 'pipe' });
  return fs.readFileSync(path.join(folder, 'image'));
}
const LUKS =
  'printf secret | cryptsetup luksFormat -q --pbkdf pbkdf2 --pbkdf-force-iterations 1000 --key-file -';

withPrograms('sfdisk', 'mkfs.ext4', 'cryptsetup').each([
  ['mkfs.ext4 -b 1024 image 12M', { kind: 'ext4', needs: 12 * MiB, largestSector: 1024 }],
  ['echo , | sfdisk -X gpt image', { kind: 'gpt', needs: 20 * MiB, tableSector: 512 }],
  ['echo 2048,9M | sfdisk -X dos image', { kind: 'dos', needs: 10 * MiB }],
  [
    `${LUKS} --sector-size 4096 image`,
    { needs: undefined, needsAtLeast: 16 * MiB + 4096, largestSector: 4096 },
  ],
  [`${LUKS} --type luks1 image`, { kind: 'crypto_LUKS', needsAtLeast: 2 * MiB + 512 }],
])('the first MiB tells what %s has made', (script, contents) => {
  expect(contentsOf(made(script).subarray(0, MiB))).toMatchObject(contents);
});

withPrograms('qemu-img').each(['qcow2', 'vmdk', 'vdi', 'vhdx', 'vpc', 'vpc -o subformat=fixed', 'raw'])(
  'an image of the format %s is known for what it is',
  (format) => {
    const bytes = made(`qemu-img create -f ${format} image 1M`);
    const advice = adviceOnFormat(bytes.subarray(0, MiB), bytes.subarray(-512));
    expect(/-f (\w+)/.exec(advice ?? '-f raw')?.[1]).toBe(format.split(' ')[0]);
  },
);

test('a checksum depends on contents and places, and not on how the image is read', () => {
  const sumOf = (...parts: readonly (readonly [number, Uint8Array])[]): string => {
    const checksum = new Checksum();
    for (const part of parts) checksum.add(...part);
    return checksum.text;
  };
  const [one, two] = [Buffer.alloc(4096, 1), Buffer.alloc(4096, 2)];
  const whole = sumOf([0, Buffer.concat([one, two], 9216)]);
  // Stored backups have such values.
  expect(whole).toBe('crc32-sum:f85933fdd89910dc');
  expect(sumOf([4096, two], [0, one])).toBe(whole);
  expect(new Set([whole, sumOf([0, two], [4096, one]), sumOf([0, one]), sumOf([2 ** 44, one])]).size).toBe(4);
  const changed = new Checksum(whole);
  changed.remove(4096, two);
  expect(changed.text).toBe(sumOf([0, one]));
});

test('tar reads the size of a member beyond 8 GiB', () => {
  const [size, file] = [2 ** 33 + 512, path.join(folder, 'large.tar')];
  fs.writeFileSync(file, archiveHeader('0.img', size, 0));
  fs.truncateSync(file, size + 3 * 512);
  expect(execFileSync('tar', ['-tvf', file], { encoding: 'utf8' })).toContain(` ${size} `);
  expect(memberOf(archiveHeader('0.img', size, 0))).toEqual({ name: '0.img', size });
});

test('a description is read in any encoding, and one that is cut off or too new is refused', () => {
  const state = { role: 'Secondary', disk: 'UpToDate', currentUuid: '0', warnings: [] };
  const volume = {
    volume: 0,
    size: 512,
    sectorSize: 512,
    contents: { text: '' },
    checksum: new Checksum().text,
  };
  const description = {
    resource: 'r0',
    host: 'a',
    time: '',
    configuration: '',
    volumes: [{ ...volume, ...state }],
  };
  const text = `\ufeff${descriptionText(description).replaceAll('\n', '\r\n')}`;
  for (const encoding of ['utf8', 'utf16le'] as const)
    expect(parseDescription(Buffer.from(text, encoding), 'file')).toMatchObject(description);
  expect(() => parseDescription(Buffer.from(text.slice(0, -9)), 'file')).toThrow('file is damaged');
  expect(() => parseDescription(Buffer.from(text.replace(': 1,', ': 2,')), 'file')).toThrow('later release');
});
