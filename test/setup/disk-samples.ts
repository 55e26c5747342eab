/** Disks with real contents, made by the programs that users make them with. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';

export const MIB = 1024 ** 2;
const DRBDMETA = path.resolve(__dirname, '../../bin/drbdmeta');

export interface Sample {
  readonly name: string;
  readonly programs: readonly string[];
  /** Its superblock tells where it ends. */
  readonly isMeasured: boolean;
  readonly mebibytes: number;
  /** Fills the file, which has that size. */
  readonly make: (file: string) => void;
}

const shell = (script: string, file: string): unknown =>
  execFileSync('sh', ['-ec', script, file], {
    stdio: 'pipe',
    env: { ...process.env, UDRBD_RUN_DIR: `${file}.run`, UDRBD_RESIDENT: 'no' },
  });

const made = (
  name: string,
  isMeasured: boolean,
  program: string,
  script: string,
  mebibytes = 32,
): Sample => ({
  ...{ name, isMeasured, mebibytes },
  programs: [program],
  make: (file) => shell(script, file),
});

function patch(file: string, at: number, bytes: Buffer): void {
  const fd = fs.openSync(file, 'r+');
  fs.writeSync(fd, bytes, 0, bytes.length, at);
  fs.closeSync(fd);
}

/** mdadm needs the kernel's driver even for that. */
function mdSuperblock(file: string, at: number): void {
  const block = Buffer.alloc(256);
  block.writeUInt32LE(0xa92b4efc, 0);
  block.writeUInt32LE(1, 4);
  block.writeBigUInt64LE(BigInt(at / 512), 144);
  const words = Array.from({ length: 64 }, (_, index) => block.readUInt32LE(4 * index));
  block.writeUInt32LE(words.reduce((sum, word) => sum + word) % 2 ** 32, 216);
  patch(file, at, block);
}

/** What pvcreate wrote to a loop device of 32 MiB; it takes no plain file. */
const PV_LABEL =
  'TEFCRUxPTkUBAAAAAAAAABIsyB8gAAAATFZNMiAwMDFQV2hzRU9SNld4azhBckpTVUlYMTZuVnExVEptaWh6RQAAAAIAAAAAAAAQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAEAAAAAAAAADwDwAAAAAAAAAAAAAAAAAAAAAAAAAAAAIAAAAAAAAA';

export const SAMPLES: readonly Sample[] = [
  ...[1024, 2048, 4096, 65536].map((size) =>
    made(`ext4 with blocks of ${size}`, true, 'mkfs.ext4', `mkfs.ext4 -qF -O ^has_journal -b ${size} "$0"`),
  ),
  made('XFS', true, 'mkfs.xfs', 'mkfs.xfs -q "$0"', 300),
  made('btrfs', true, 'mkfs.btrfs', 'mkfs.btrfs -q --mixed "$0"'),
  made('swap', true, 'mkswap', 'mkswap "$0"'),
  made('swap with pages of 64 KiB', true, 'mkswap', 'mkswap -p 65536 "$0"'),
  { ...made('LVM', true, 'wipefs', ''), make: (file) => patch(file, 512, Buffer.from(PV_LABEL, 'base64')) },
  made(
    'LUKS',
    false,
    'cryptsetup',
    'printf x | cryptsetup luksFormat -q --pbkdf pbkdf2 --pbkdf-force-iterations 1000 "$0" -',
  ),
  made('GPT', false, 'sfdisk', 'echo , | sfdisk -q --label gpt "$0"'),
  made('a DOS partition table', false, 'sfdisk', 'echo , | sfdisk -q --label dos "$0"'),
  { ...made('md 1.2', false, 'wipefs', ''), make: (file) => mdSuperblock(file, 4096) },
];

/** A member of a RAID 1 with its superblock at the end: it begins like any file system. */
export function makeMdAroundExt4(file: string): void {
  shell('truncate -s 32M "$0"; mkfs.ext4 -q "$0" 16M', file);
  mdSuperblock(file, 32 * MIB - 8192);
}

export const FORMATS = ['v07 internal', 'v07 flex-internal', 'v08 internal', 'v09 internal'];

/** An ext4 with a file, and meta-data that say that it is UpToDate. */
export function makeFormerDrbd(file: string, format: string): void {
  const [version, index] = format.split(' ');
  const meta = `${DRBDMETA} --force 0 ${version} "$0" ${index}`;
  const identifiers = version === 'v07' ? '1:2:2:2:2' : '5D2F6A1B9C3E7A40:0:7E11A0C2B4D69F30:0:1:1';
  shell(
    `truncate -s ${format === 'v07 internal' ? 160 : 32}M "$0"; mkfs.ext4 -q "$0" 24M
    ${meta} create-md ${version === 'v09' ? 1 : ''}; ${meta} ${version === 'v09' ? '--node-id=0' : ''} set-gi ${identifiers}`,
    file,
  );
}
