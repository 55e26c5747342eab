/** What the first bytes of an image or a device say about it. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { dataExtent, HEAD_BYTES, hasText } from '../metadata/data-extent';
import { ask } from '../command/programs';
import { ZEROS } from './pieces';
import { isUnfinishedRestore, UNFINISHED_RESTORE } from '../diagnosis/unfinished-restore';

export interface Contents {
  /** For people: `ext4 LABEL=data`. */
  readonly text: string;
  /** By libblkid's name. */
  readonly kind?: string | undefined;
  readonly uuid?: string | undefined;
  /** Bytes that it takes, if it says so. */
  readonly needs?: number | undefined;
  /** Bytes of its header, where nothing tells how much follows. */
  readonly needsAtLeast?: number | undefined;
  /** Bytes. It cannot be used on a device with larger sectors. */
  readonly largestSector?: number | undefined;
  /** Bytes in which its partition table counts. */
  readonly tableSector?: number | undefined;
}

/** libblkid does not look for XFS or btrfs in less. */
const PROBED_SIZE = 64 << 20;
/** Bytes that every file system takes for a sparse file. */
const LARGEST_PROBE = 2 ** 43;

const u64 = (head: Buffer, at: number): number => Number(head.readBigUInt64LE(at));
type Measures = Pick<Contents, 'needs' | 'needsAtLeast' | 'largestSector' | 'tableSector'>;

/** Its header names the last sector, which has a copy. */
function gpt(head: Buffer): Measures | undefined {
  const tableSector = [512, 1024, 2048, 4096].find((at) => hasText(head, at, 'EFI PART'));
  return tableSector === undefined
    ? undefined
    : { tableSector, needs: (u64(head, tableSector + 32) + 1) * tableSector };
}

/** It does not say how large its sectors are: with larger ones, it needs more. */
function dos(head: Buffer): Measures {
  const ends = [446, 462, 478, 494].map((at) =>
    head[at + 4] === 0 ? 0 : head.readUInt32LE(at + 8) + head.readUInt32LE(at + 12),
  );
  return { needs: 512 * Math.max(...ends) || undefined };
}

/** LUKS2 has its segments in JSON, and mostly says that they reach to the end. */
function luks(head: Buffer): Measures {
  if (head.readUInt16BE(6) === 1)
    return { needsAtLeast: 512 * (head.readUInt32BE(104) + 1), largestSector: 512 };
  try {
    const { offset, size, sector_size } = JSON.parse(head.toString('utf8', 4096, head.indexOf(0, 4096)))
      .segments[0];
    const largestSector = Number(sector_size);
    return {
      needs: Number(offset) + Number(size) || undefined,
      needsAtLeast: Number(offset) + largestSector,
      largestSector,
    };
  } catch {
    return {};
  }
}

/** Beyond those that drbdmeta knows, and for a libblkid without FSSIZE. */
const MEASURES: Readonly<Record<string, (head: Buffer) => Measures>> = {
  dos,
  crypto_LUKS: luks,
  vfat: (head) => ({ needs: (head.readUInt16LE(19) || head.readUInt32LE(32)) * head.readUInt16LE(11) }),
  ntfs: (head) => ({ needs: u64(head, 40) * head.readUInt16LE(11) }),
  exfat: (head) => ({ needs: u64(head, 72) * 2 ** head.readUInt8(108) }),
  squashfs: (head) => ({ needs: u64(head, 40), largestSector: undefined }),
  f2fs: (head) => ({ needs: u64(head, 1024 + 36) * 4096 }),
  iso9660: (head) => ({ needs: head.readUInt32LE(0x8050) * head.readUInt16LE(0x8080) }),
};

function probe(head: Uint8Array, size: number): (tag: string) => string | undefined {
  using folder = fs.mkdtempDisposableSync(path.join(os.tmpdir(), 'udrbd-head-'));
  const file = path.join(folder.path, 'head');
  fs.writeFileSync(file, head, { mode: 0o600 });
  fs.truncateSync(file, Math.min(LARGEST_PROBE, Math.max(PROBED_SIZE, size)));
  const tags = ask('blkid', '--probe', '--output', 'export', file) ?? '';
  return (tag) => new RegExp(`^${tag}=(.+)$`, 'm').exec(tags)?.[1];
}

/** `bytes`: a piece at most. */
export function contentsOf(bytes: Uint8Array): Contents {
  if (ZEROS.compare(bytes, 0, bytes.length, 0, bytes.length) === 0) return { text: 'no signature' };
  if (isUnfinishedRestore(bytes)) return { text: UNFINISHED_RESTORE };
  const head = Buffer.concat([bytes], Math.max(HEAD_BYTES, bytes.length));
  const table = gpt(head);
  const tag = probe(head, table?.needs ?? 0);
  const type = tag('TYPE');
  const kind = type ?? (table === undefined ? tag('PTTYPE') : 'gpt');
  if (kind === undefined) return { text: 'unknown data' };
  const marks = ['LABEL', 'UUID'].flatMap((name) => (tag(name) === undefined ? [] : `${name}=${tag(name)}`));
  return {
    text: [type ?? `${kind} partitions`, ...marks].join(' '),
    kind,
    uuid: tag('UUID') ?? tag('PTUUID'),
    needs: dataExtent(kind, head) ?? (Number(tag('FSSIZE')) || undefined),
    largestSector: Number(tag('BLOCK_SIZE')) || undefined,
    ...(kind === 'gpt' ? table : MEASURES[kind]?.(head)),
  };
}
