/** What the first bytes of an image or a device say about it. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { dataExtent, HEAD_BYTES, hasText } from '../../metadata/data-extent';
import { ask } from '../join/programs';
import { ZEROS } from './pieces';

export interface Contents {
  /** For people: `ext4 LABEL=data`. */
  readonly text: string;
  /** Bytes that its file system takes, if that says so. */
  readonly needs: number | undefined;
  /** It is not a raw image, but one in this format. */
  readonly packedAs: string | undefined;
}

const PACKINGS = Object.entries({
  gzip: '\x1f\x8b\x08',
  xz: '\xfd7zXZ\0',
  zstd: '\x28\xb5\x2f\xfd',
  qcow2: 'QFI\xfb',
});
/** libblkid does not look for XFS or btrfs in less. */
const PROBED_SIZE = 64 << 20;

function probe(head: Uint8Array): (tag: string) => string | undefined {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-head-'));
  try {
    const file = path.join(folder, 'head');
    fs.writeFileSync(file, head, { mode: 0o600 });
    fs.truncateSync(file, PROBED_SIZE);
    const tags = ask('blkid', '--probe', '--output', 'export', file) ?? '';
    return (tag) => new RegExp(`^${tag}=(.+)$`, 'm').exec(tags)?.[1];
  } finally {
    fs.rmSync(folder, { recursive: true });
  }
}

/** `head`: a piece at most. */
export function contentsOf(head: Uint8Array): Contents {
  const tag = probe(head);
  const kind = tag('TYPE') ?? tag('PTTYPE')?.concat(' partitions');
  const isZero = ZEROS.compare(head, 0, head.length, 0, head.length) === 0;
  const marks = ['LABEL', 'UUID'].flatMap((name) => (tag(name) === undefined ? [] : `${name}=${tag(name)}`));
  return {
    text: kind === undefined ? (isZero ? 'no signature' : 'unknown data') : [kind, ...marks].join(' '),
    needs: kind === undefined || head.length < HEAD_BYTES ? undefined : dataExtent(kind, head),
    packedAs: PACKINGS.find(([, magic]) => hasText(head, 0, magic))?.[0],
  };
}
