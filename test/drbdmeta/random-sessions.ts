/** A random image and a row of commands on it, the same for the same seed. Two drbdmetas agree if their transcripts are equal. */
import { hash } from 'node:crypto';
import fs from 'node:fs';
import { computeLayout, bitmapBytes, type Layout } from '../../src/metadata/layout';
import { type Format } from '../../src/metadata/meta-record';
import { decodeSuperblock09, encodeSuperblock09 } from '../../src/metadata/superblock-09';
import { DeviceFlag } from '../../src/metadata/superblock-flags';
import { type Geometry, Random, randomActivityLog, randomBitmap, randomGeometry } from './generated-images';
import { type ScratchHost } from './scratch-host';

export interface Answer {
  readonly status: number;
  readonly stdout: string;
  readonly stderr: string;
}
/** Runs a drbdmeta in the scratch host's folder. */
export type Drbdmeta = (argv: readonly string[]) => Answer | Promise<Answer>;

export interface Entry extends Answer {
  readonly command: string;
  readonly image: string;
}

const digest = (data: string | Uint8Array): string => hash('sha256', data).slice(0, 16);
const withoutTime = (text: string): string =>
  text
    .replace(/^# \d{4}-.*\n# \S+> .*$/m, '# DATE')
    .replace(/"dump_time_utc": .*\n.*"dump_host": .*/, '"DATE"');

/** Two warnings about a damaged activity log that docs/internals/differences.md lists. */
const withoutCorrections = (text: string): string =>
  text
    .replace(/^(.*replay_al_84: ASSERT|gap in the sequence).*\n/gm, '')
    .replace(/^(extent \d+ beyond end.*\n)\1+/gm, '$1');

class Session {
  readonly entries: Entry[] = [];
  readonly random: Random;
  readonly geometry: Geometry;
  readonly bytesPerBit: number;
  readonly layout: Layout;
  sectors = 0;

  constructor(
    seed: number,
    private readonly scratch: ScratchHost,
    private readonly drbdmeta: Drbdmeta,
  ) {
    const random = (this.random = new Random(seed));
    const drawn = randomGeometry(random);
    const isIndexed = drawn.index >= 0;
    // External meta-data fill their device, which is kept small.
    const deviceBytes = drawn.index === -2 ? (drawn.deviceBytes % 2 ** 21) + 2 ** 20 : drawn.deviceBytes;
    this.geometry = { ...drawn, deviceBytes };
    this.bytesPerBit =
      drawn.format === 'v09' && !isIndexed ? 4096 * random.pick([1, 1, 1, 2, 16, 64, 256]) : 4096;
    this.layout = computeLayout({ ...this.geometry, bytesPerBit: this.bytesPerBit });
    scratch.blank('disk.img', deviceBytes);
    fs.rmSync(scratch.host.stateFolder, { recursive: true, force: true });
    fs.mkdirSync(scratch.host.stateFolder);
  }

  private withImage<Result>(use: (fd: number) => Result): Result {
    const fd = fs.openSync(this.scratch.file('disk.img'), 'r+');
    try {
      return use(fd);
    } finally {
      fs.closeSync(fd);
    }
  }
  read(offset: number, length: number): Buffer {
    const bytes = Buffer.alloc(length);
    return bytes.subarray(
      0,
      this.withImage((fd) => fs.readSync(fd, bytes, 0, length, offset)),
    );
  }
  write(offset: number, bytes: Uint8Array): void {
    this.withImage((fd) => fs.writeSync(fd, bytes, 0, bytes.length, offset));
  }
  save(name: string, text: string): string {
    fs.writeFileSync(this.scratch.file(name), text, 'latin1');
    return name;
  }

  /** Long output is kept as its hash. The image's is that of the 4 MiB in which these sessions have their meta-data. */
  async run(words: readonly string[], format: Format = this.geometry.format): Promise<Answer> {
    const options = ['--force', '--var-lib-drbd', 'lib'];
    const answer = await this.drbdmeta([
      ...options,
      '-',
      format,
      'disk.img',
      this.geometry.indexWord,
      ...words,
    ]);
    const stdout = withoutTime(answer.stdout);
    const from =
      this.geometry.index === -3
        ? Math.max(0, this.geometry.deviceBytes - 2 ** 22)
        : this.layout.superblockByte;
    this.entries.push({
      command: [format, this.geometry.indexWord, ...words].join(' '),
      status: answer.status,
      stdout: stdout.length > 600 ? digest(stdout) : stdout,
      stderr: withoutCorrections(answer.stderr),
      image: digest(this.read(from, 2 ** 22)),
    });
    return { ...answer, stdout };
  }
  maybe(chance: number, ...words: readonly string[]): readonly string[] {
    return this.random.chance(chance) ? words : [];
  }
}

export async function playSession(seed: number, scratch: ScratchHost, drbdmeta: Drbdmeta): Promise<Entry[]> {
  const session = new Session(seed, scratch, drbdmeta);
  const { format } = session.geometry;
  await create(session);
  await identifiers(session);
  if (format !== 'v07') {
    use(session);
    await recover(session);
    if (format === 'v09') await repair(session);
    await restore(session);
  }
  await end(session);
  return session.entries;
}

async function create(session: Session): Promise<void> {
  const { format, alStripes, alStripeSize4k, maxPeers, index } = session.geometry;
  const stripes = format === 'v07' ? [] : ['-s', String(alStripes), '-z', String(alStripeSize4k * 4)];
  const ofV09 = format === 'v09' ? [String(maxPeers), '-B', String(session.bytesPerBit)] : [];
  await session.run(['create-md', ...ofV09, ...stripes, ...(index >= -1 ? ['-b', 'skip'] : [])]);
  await session.run(['dump-md']);
}

async function identifiers(session: Session): Promise<void> {
  const { random, geometry } = session;
  const node = geometry.format === 'v09' ? ['-i', String(random.below(32))] : [];
  const bits = Array.from({ length: 14 }, () => random.pick(['', '0', '1']));
  const fields =
    geometry.format === 'v07' ? bits : [...Array.from({ length: 4 }, () => random.hex64()), ...bits];
  await session.run(['set-gi', fields.join(':'), ...node]);
  await session.run([random.pick(['get-gi', 'show-gi']), ...node]);
  await session.run([random.pick(['dstate', 'outdate', 'invalidate'])]);
}

/** As a kernel might leave the disk. */
function use(session: Session): void {
  const { random, geometry, layout, bytesPerBit } = session;
  const most = Math.min(layout.usableSectors, random.pick([2 ** 17, 2 ** 19, 2 ** 22]));
  const sectors = (session.sectors = Math.max(8, most - random.pick([0, 1, 8]) * random.below(1000)));
  const { CONSISTENT, PRIMARY_IND, CRASHED_PRIMARY, AL_DISABLED, CONNECTED_IND, FULL_SYNC, PEER_OUT_DATED } =
    DeviceFlag;
  const some = (chance: number, flag: number): number => (random.chance(chance) ? flag : 0);
  let flags = CONSISTENT | some(0.8, PRIMARY_IND) | some(0.5, CRASHED_PRIMARY) | some(0.15, AL_DISABLED);
  if (geometry.format === 'v08')
    flags |= some(0.3, CONNECTED_IND) | some(0.2, FULL_SYNC) | some(0.3, PEER_OUT_DATED);
  const block = session.read(layout.superblockByte, 4096);
  if (geometry.format === 'v09') block.set(withPeers(session, block));
  else block.writeUInt32BE(0x8374026c, 60);
  block.writeBigUInt64BE(BigInt(sectors), 0);
  block.writeUInt32BE(flags, 56);
  session.write(layout.superblockByte, block);
  session.write(layout.alByte, randomActivityLog(random, geometry, Math.ceil(sectors / 8192) + some(0.2, 3)));
  if (random.chance(0.8))
    session.write(
      layout.bitmapByte,
      randomBitmap(random, bitmapBytes(sectors, bytesPerBit, geometry.maxPeers)),
    );
}

/** The node ids 1 and up get some of the slots, and the bookmark may get one. */
function withPeers({ random }: Session, block: Uint8Array): Uint8Array {
  const superblock = decodeSuperblock09(block);
  const uuid = (): bigint => BigInt(`0x${random.hex64()}`);
  const dayZero = [uuid(), uuid(), 0n];
  for (const peer of superblock.peers)
    Object.assign(peer, {
      flags: 0,
      bitmapUuid: random.pick(dayZero),
      bitmapDagtag: BigInt(random.below(3)),
    });
  const free = [...Array(superblock.bmMaxPeers).keys()];
  const takeSlot = (): number => free.splice(random.below(free.length), 1)[0] ?? -1;
  for (const peer of superblock.peers.slice(1, 1 + random.below(4)))
    Object.assign(peer, { bitmapIndex: takeSlot(), flags: 0x10000 + random.below(128) });
  superblock.nodeId = random.pick([-1, 7, 7]);
  superblock.features = BigInt(random.pick([7, 7, 7, 4, 3, 0]));
  // With a single slot, udrbd does not hand the bookmark's to the peer of v08.
  if (free.length > 0 && superblock.bmMaxPeers > 1 && random.chance(0.5)) {
    const [flags, since] = [random.pick([1, 5, 5, 3]), BigInt(random.u32())];
    superblock.bookmark = {
      id: uuid(),
      bitmapUuid: uuid(),
      bitmapDagtag: 9n,
      since,
      flags,
      bitmapIndex: takeSlot(),
    };
  }
  return encodeSuperblock09(superblock);
}

async function dumpChanges(session: Session): Promise<void> {
  const { random } = session;
  await session.run([
    'cbt-dump',
    ...session.maybe(0.5, '--mode=zero'),
    ...session.maybe(0.4, `--start-offset=${random.below(session.sectors * 600)}`),
    ...session.maybe(0.4, `--max-extents=${random.below(40)}`),
  ]);
}

async function recover(session: Session): Promise<void> {
  await dumpChanges(session);
  await session.run(['dump-superblock', '-o', 'json']);
  await session.run(['apply-al']);
  await dumpChanges(session);
}

async function repair(session: Session): Promise<void> {
  const { random } = session;
  await session.run([
    'repair-md',
    ...session.maybe(0.7, `--node-id=${random.pick([7, 7, 8])}`),
    ...session.maybe(0.2, '--tentative'),
  ]);
  if (random.chance(0.5)) await session.run(['forget-peer', `--node-id=${1 + random.below(3)}`]);
}

const keptSlot = (session: Session): readonly string[] =>
  session.maybe(
    0.5,
    `--${session.random.pick(['peers', 'peers', 'bitmap-slots'])}=${1 + session.random.below(2)}`,
  );

async function restore(session: Session): Promise<void> {
  const { random, geometry, layout } = session;
  const dump = session.save('dump.txt', (await session.run(['dump-md'])).stdout);
  await session.run(['verify-dump', dump]);
  if (geometry.format === 'v09') {
    await session.run(['convert-dump', dump, '-B', random.pick(['4k', '32k', '1M'])]);
    await session.run(['convert-dump', dump, ...keptSlot(session)], 'v08');
  }
  session.write(layout.bitmapByte, randomBitmap(random, 4096));
  const slots = [`--max-peers=${1 + random.below(6)}`, ...session.maybe(0.3, '--peers=1')];
  await session.run(['restore-md', dump, ...session.maybe(geometry.format === 'v09' ? 0.6 : 0, ...slots)]);
  await session.run(['dump-md']);
}

async function end(session: Session): Promise<void> {
  const { format, index } = session.geometry;
  const stripes = index < -1 ? session.maybe(0.3, '-s', '2', '-z', '32') : [];
  if (format === 'v07' || index >= 0 || session.random.chance(0.2)) await session.run(['wipe-md']);
  else if (format === 'v08') await session.run(['create-md', '1', ...stripes], 'v09');
  else await session.run(['create-md', ...keptSlot(session), ...stripes], 'v08');
}
