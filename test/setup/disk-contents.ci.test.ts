/** What `join` does to a disk with real contents, on the node that keeps them and on one that is overwritten. No daemon runs. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { UUID_JUST_CREATED } from '../../src/metadata/superblock-flags';
import { contentsOf } from '../../src/setup/join/disk-contents';
import { type Joining, joiningOf } from '../../src/setup/join/joining';
import { planDisk } from '../../src/setup/join/plan-disk';
import { prepareDisk } from '../../src/setup/join/prepare-disk';
import { withPrograms } from '../programs';
import { FORMATS, makeFormerDrbd, makeMdAroundExt4, MIB, SAMPLES } from './disk-samples';
import { Machines } from './machines';

let machines: Machines;
let disk: string;
const environment = process.env;
beforeAll(async () => {
  machines = await Machines.make();
  await machines.init('ab');
  disk = machines.disk('a');
  // The commands that join prints.
  const write = fs.writeSync.bind(fs) as (fd: number, ...rest: unknown[]) => number;
  jest.spyOn(fs, 'writeSync').mockImplementation((fd, ...rest) => (fd === 1 ? Infinity : write(fd, ...rest)));
  process.env = { ...machines.environment('a'), UDRBD_CONFIG: machines.file('r0.res') };
});
beforeEach(() => fs.writeFileSync(disk, ''));
afterAll(async () => {
  process.env = environment;
  jest.restoreAllMocks();
  await machines.destroy();
});

function joining(dataOn: string | undefined, size?: number): Joining {
  const plain = joiningOf(machines.file('r0.res'), dataOn);
  return { ...plain, cluster: { ...plain.cluster, size } };
}
const plan = (dataOn?: string): unknown => planDisk(joining(dataOn), undefined, false);

function prepare(dataOn: string, size?: number): void {
  const { steps, contents } = planDisk(joining(dataOn, size), undefined, false);
  expect([steps.includes('declare-good'), steps.includes('stamp-empty')]).toEqual([dataOn === 'a', false]);
  prepareDisk(joining(dataOn, size), { contents, steps: steps.filter((step) => step !== 'declare-good') });
  const found = contentsOf(disk)?.metaData.map(({ format, record }) => [
    format,
    record.currentUuid,
    record.bmMaxPeers,
  ]);
  expect(found).toEqual([['v09', UUID_JUST_CREATED, 7]]);
}
function expectKept(bytes: number, size?: number): void {
  execFileSync('cp', [disk, `${disk}.before`]);
  prepare('a', size);
  execFileSync('cmp', ['-n', `${bytes}`, disk, `${disk}.before`]);
}
function expectOverwritten(): void {
  prepare('b');
  expect(contentsOf(disk)?.kinds).toEqual([]);
}

for (const { name, programs, isMeasured, mebibytes, make } of SAMPLES)
  withPrograms(...programs)(`${name}: kept whole or refused, and overwritten without a trace`, () => {
    const bytes = mebibytes * MIB;
    const fill = (): void => {
      fs.writeFileSync(disk, '');
      fs.truncateSync(disk, bytes);
      make(disk);
    };
    fill();
    expect(() => plan()).toThrow('holds a file system or other data');
    expect(() => plan('a')).toThrow(isMeasured ? 'would overwrite the last 1 MiB' : 'cannot tell whether');
    expectOverwritten();

    fill();
    if (isMeasured) fs.truncateSync(disk, bytes + MIB);
    expectKept(bytes, isMeasured ? undefined : bytes + MIB);
  });

test.each(FORMATS)('meta-data %s lose their UUIDs on both sides', (format) => {
  makeFormerDrbd(disk, format);
  expect(() => plan()).toThrow('(ext4) and DRBD meta-data');
  expectKept(24 * MIB);
  fs.rmSync(disk);
  makeFormerDrbd(disk, format);
  expectOverwritten();
});

test('a file system that fits does not hide the superblock of md behind it', () => {
  makeMdAroundExt4(disk);
  expect(() => plan('a')).toThrow(/cannot tell .*linux_raid_member/);
  expectOverwritten();
});

test('meta-data that a later mkfs has left do not vouch for the file system', () => {
  makeFormerDrbd(disk, 'v09 internal');
  const superblock = fs.readFileSync(disk).subarray(-4096);
  execFileSync('mkfs.ext4', ['-qF', disk]);
  fs.truncateSync(disk, 32 * MIB - 4096);
  fs.appendFileSync(disk, superblock);
  expect(() => plan('a')).toThrow('would overwrite the last');
});
