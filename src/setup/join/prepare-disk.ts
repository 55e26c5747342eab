/** Carries out the steps of plan-disk.ts. */
import fs from 'node:fs';
import { MAX_PEERS } from '../cluster';
import { sizeText } from '../join-notes';
import { fileBytes, logArguments } from '../log-size';
import { contentsOf, type DiskContents } from './disk-contents';
import { type Joining } from './joining';
import { type DiskPlan, type DiskStep } from './plan-disk';
import { run } from '../../command/programs';
import { reserve } from './reserve-space';
import { deviceStamp, emptyStamp } from './stamps';
import { claim } from '../claim/claim';

const BLOCK = 4096;
/** drbdmeta refuses swap whatever its size, and a physical volume that LVM does not list. */
const UNMEASURED_BY_DRBDMETA = ['swap', 'LVM2_member'];

function zero(disk: string, at: number, bytes: number): void {
  const blocks = [`bs=${BLOCK}`, `seek=${at / BLOCK}`, `count=${Math.floor(bytes / BLOCK)}`];
  run('dd', 'if=/dev/zero', `of=${disk}`, ...blocks, 'conv=notrunc,fsync');
}

function wipeMetaData(disk: string, { metaData }: DiskContents): void {
  for (const { superblockByte } of metaData) zero(disk, superblockByte, BLOCK);
}

function wipeData(disk: string, { kinds, bytes }: DiskContents): void {
  if (kinds.length > 0) run('wipefs', '--all', '--force', disk);
  zero(disk, 0, Math.min(1024 ** 2, bytes));
}

/** Deletes a file, and wipes the signatures of a block device. */
export function eraseDisk(owner: string, disk: string): void {
  claim(owner, { disk }, () => {
    const contents = contentsOf(disk);
    if (contents === undefined) return;
    if (contents.isFile) return run('rm', disk);
    wipeData(disk, contents);
    wipeMetaData(disk, contents);
  });
}

/** The other steps are those of drbdmeta and of the daemon, which lock the disk themselves. */
const UNLOCKED_STEPS: readonly DiskStep[] = [
  'make-file',
  'wipe-meta-data',
  'wipe-data',
  'set-size',
  'reserve',
];

export function prepareDisk({ cluster, me }: Joining, { steps, contents }: DiskPlan): void {
  const { name } = cluster;
  const { disk = '', minor, id } = me;
  const log = logArguments(cluster.logBytes);
  const meta = (...words: readonly string[]): void =>
    run('drbdmeta', `${minor}`, 'v09', disk, 'internal', ...words);
  const actions: Record<DiskStep, () => void> = {
    'make-file': () => run('install', '-D', '-m', '600', '/dev/null', disk),
    detach: () => run('drbdadm', 'detach', name),
    'wipe-meta-data': () => contents && wipeMetaData(disk, contents),
    'wipe-data': () => contents && wipeData(disk, contents),
    'set-size': () => run('truncate', '-s', sizeText(fileBytes(cluster)), disk),
    'create-md': () =>
      !steps.includes('wipe-data') && contents?.kinds.some((kind) => UNMEASURED_BY_DRBDMETA.includes(kind))
        ? meta('--force', '--ignore-sanity-checks', 'create-md', ...log, `${MAX_PEERS}`)
        : run('drbdadm', 'create-md', '--force', `--max-peers=${MAX_PEERS}`, ...log, name),
    reserve: () => reserve(disk, 0, fs.statSync(disk).size),
    'stamp-empty': () =>
      meta('--force', `--node-id=${id}`, 'set-gi', `::${emptyStamp(cluster, id).toString(16)}`),
    stamp: () => meta('write-dev-uuid', deviceStamp(cluster).toString(16)),
    'declare-good': () => {
      run('drbdadm', 'adjust', '--skip-net', name);
      run('drbdadm', 'primary', '--force', name);
      run('drbdadm', 'secondary', name);
    },
  };
  for (const step of steps) {
    if (UNLOCKED_STEPS.includes(step)) claim(name, { disk }, actions[step]);
    else actions[step]();
  }
}
