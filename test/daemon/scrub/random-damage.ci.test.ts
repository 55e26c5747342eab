/**
 * Random damage on one of three disks, while an application writes, scrubs start and end on any node, links break and hosts
 * lose their power. No scrub may accuse a good block, undo a write or copy damage, and the last one leaves all disks right.
 * Only a block whose damage a resync has copied to a second disk is exempt (docs/internals/known-issues.md): its majority is wrong.
 * On disks with checksums nothing is exempt: no read returns damage or fails, and no damage is ever written.
 */
import { DiskState } from '../../../src/contract/states';
import { type Damage } from '../../../src/host-files/scrub/findings';
import { Rewriter } from '../../../src/daemon/scrub/rewriter';
import { type Opener } from '../../../src/engine/application-io';
import { RandomStream } from '../../../src/simulation/world/random-stream';
import { isRelease } from '../../depth';
import { setLink } from '../../engine/hosts/clients';
import { BLOCK, BLOCKS, blocksIn, ROT, RottingCluster, type RottingHost, ScrubRun } from './rotting-cluster';

const SEEDS = Number(process.env.UDRBD_SCRUB_SEEDS ?? 16);
const FIRST = Number(process.env.UDRBD_SCRUB_FIRST ?? 1);
const STEPS = 14;
/** The application writes to every tenth block, so that it meets the repairs. */
const HOT = Array.from({ length: BLOCKS / 10 }, (_, index) => 10 * index);

const counts = new Map<string, number>();
const count = (what: string, more = 1): void => void counts.set(what, (counts.get(what) ?? 0) + more);

/** Writes a counter into whole blocks, and reads them back. */
class Application {
  /** By block; absent: zeros. */
  readonly written = new Map<number, number>();
  readonly problems: string[] = [];
  private readonly busy = new Set<number>();
  private opener: Opener | undefined;
  private serial = 0;

  constructor(
    private readonly random: RandomStream,
    private readonly mayReadDamage: boolean,
  ) {}

  static data(serial = 0): Uint8Array {
    const data = new Uint8Array(BLOCK);
    // Digits below ROT.
    for (let at = 0; at < BLOCK; at += 512) data.set([serial % 200, Math.floor(serial / 200)], at);
    return data;
  }
  get isIdle(): boolean {
    return this.busy.size === 0;
  }
  /** The last Primary may have lost writes with its power: all are repeated. */
  start(host: RottingHost, hasLostWrites: boolean): void {
    const opener = (this.opener = host.open(true));
    this.busy.clear();
    for (const block of hasLostWrites ? HOT : [])
      if (host.write(opener, block * BLOCK, Application.data(this.written.get(block))) !== 0)
        this.problems.push('a write has failed');
    const next = (): void => {
      if (this.opener !== opener) return;
      this.request(opener, this.random.pick(HOT));
      const pause = this.random.chance(0.05) ? 300 : 25;
      host.engine.ports.scheduler.after(this.random.fraction() * pause, { onTimer: next });
    };
    host.machine.input(next);
  }
  /** Returns what is still open. */
  stop(): Opener | undefined {
    const { opener } = this;
    this.opener = undefined;
    return opener;
  }
  private request(opener: Opener, block: number): void {
    if (this.busy.has(block)) return;
    this.busy.add(block);
    const isWrite = this.random.chance(0.6);
    const data = Application.data(isWrite ? ++this.serial : 0);
    if (isWrite) this.written.set(block, this.serial);
    const expected = Application.data(this.written.get(block));
    const onIoDone = (error: number): void => {
      this.busy.delete(block);
      const isRight = data.every((byte, at) => byte === expected[at] || (this.mayReadDamage && byte === ROT));
      if (error !== 0 || !isRight) this.problems.push(`block ${block}: error ${error}, right: ${isRight}`);
    };
    if (isWrite) opener.write(block * BLOCK, data, false, { onIoDone });
    else opener.read(block * BLOCK, data, { onIoDone });
  }
}

class Play {
  private readonly random: RandomStream;
  private readonly cluster: RottingCluster;
  private readonly application: Application;
  private readonly victim: RottingHost;
  private readonly damaged = new Set<number>();
  private readonly madeUnreadable = new Set<number>();
  private readonly scrubs: ScrubRun[] = [];
  private primary: RottingHost;
  /** By block: how many writes the scrubs had asked for when a resync first copied its damage. */
  private readonly copiedByResync = new Map<number, number>();
  private readonly rewrites = jest.spyOn(Rewriter.prototype, 'write');

  constructor(
    seed: number,
    private readonly hasChecksums: boolean,
  ) {
    const random = (this.random = RandomStream.fromSeed(seed).split('scrub'));
    const net = {
      protocol: random.pick(['C', 'C', 'A']),
      'verify-alg': random.pick(['crc32c', 'crc32c', '']),
    };
    this.cluster = new RottingCluster(seed, { disks: 3, hasClient: random.chance(0.2), net, hasChecksums });
    this.application = new Application(random.split('application'), !hasChecksums);
    this.victim = random.pick(this.cluster.disks);
    this.primary = random.pick(this.cluster.hosts);
    for (const host of this.cluster.disks)
      host.onWrite = (offset, data) => {
        for (let at = data.indexOf(ROT); at >= 0; at = data.indexOf(ROT, at + 512))
          this.onDamageWritten(host, Math.floor((offset + at) / BLOCK));
      };
  }

  play(): void {
    const { cluster, application, random } = this;
    application.start(this.primary, false);
    for (let step = 0; step < STEPS; step++) {
      this.damage();
      if (random.chance(0.8)) this.startScrub(random.chance(0.6) ? this.primary : random.pick(cluster.hosts));
      cluster.world.run(random.fraction() * random.pick([5, 30, 400]));
      this.fault();
    }
    this.heal();
    for (const run of this.scrubs) run.cancel();
    const last = this.startScrub(this.primary, true, this.diskToKeep);
    cluster.world.runUntil(() => last.end !== undefined, 120_000, 5);
    application.stop();
    cluster.world.run(3000);
    expect({
      end: last.end,
      left: blocksIn(last.all('damaged')).filter(this.isJudged),
      missing: last.all('missing'),
    }).toEqual({
      end: 'done',
      left: [],
      missing: [],
    });
    // Under load it may leave out what is being written.
    const busy = last.all('busy');
    if (busy.length > 0)
      this.scrubs.push(
        this.primary.scrub({
          repair: true,
          keep: this.diskToKeep,
          ranges: busy.toSorted((a, b) => a.offset - b.offset),
        }),
      );
    count('busy ranges in the last scrub', busy.length);
    this.checkFindings();
    this.checkDisks();
    this.checkRewrites();
    if (this.hasChecksums) {
      expect(cluster.disks.flatMap((host) => host.badBlocks)).toEqual([]);
      return count('blocks damaged on disks with checksums', this.damaged.size);
    }
    count('blocks damaged', this.damaged.size);
    count('blocks whose damage a resync copied', this.copiedByResync.size);
    count('runs without such a block', Number(this.copiedByResync.size === 0));
    count('runs with repairs', Number(this.scrubs.some((run) => this.repairedBy(run) > 0)));
  }
  get problems(): readonly string[] {
    return [...this.application.problems, ...this.cluster.hosts.flatMap((host) => host.peerFaults)].filter(
      (text) => !text.startsWith('no-answer'),
    );
  }
  get logs(): string {
    return this.cluster.logs;
  }

  private readonly isJudged = (block: number): boolean => !this.copiedByResync.has(block);
  private onDamageWritten(host: RottingHost, block: number): void {
    if (!this.isJudged(block)) return;
    if (host.disk === DiskState.Inconsistent && !this.hasChecksums)
      this.copiedByResync.set(block, this.rewrites.mock.calls.length);
    else this.application.problems.push(`damage was written to block ${block} of ${host.name}`);
  }
  private repairedBy(run: ScrubRun): number {
    return blocksIn(run.all('repaired')).filter(this.isJudged).length;
  }

  private damage(): void {
    const { random, victim } = this;
    const first = random.chance(0.5) ? random.pick(HOT) : random.below(BLOCKS);
    for (let block = first; block < Math.min(BLOCKS, first + random.pick([1, 1, 2, 12])); block++) {
      this.damaged.add(block);
      victim.rot(block, random.below(8));
    }
  }
  /** After a full resync between the two good disks they have one vote together, so the administrator has to choose. */
  private get diskToKeep(): string | undefined {
    const good = this.cluster.disks.filter((host) => host !== this.victim);
    const sourcesOf = (host: RottingHost) =>
      host.engine.minors.get(0)?.backing?.superblock.copyRecord?.sources ?? 0;
    return good.find(({ nodeId }) => good.some((copy) => (sourcesOf(copy) & (1 << nodeId)) !== 0))?.name;
  }
  private startScrub(host: RottingHost, repair = this.random.chance(0.7), keep?: string): ScrubRun {
    const run = new ScrubRun(host, { repair, keep });
    run.savingTakes = this.random.pick([1, 20, 200]);
    this.scrubs.push(run);
    return run;
  }
  private fault(): void {
    const { cluster, random } = this;
    const [one, two] = [random.pick(cluster.hosts), random.pick(cluster.disks)];
    const faults: Readonly<Record<string, () => void>> = {
      'scrubs ended': () => this.scrubs.forEach((run) => random.chance(0.5) && run.cancel()),
      'slow links': () => {
        const { lag } = cluster.world.network.link(one.address, two.address);
        lag[random.pick(['data', 'control'] as const)] = random.pick([0, 20, 150]);
      },
      'cut links': () => {
        if (one === two) return;
        setLink(cluster.world, one, two, false);
        cluster.world.run(random.pick([300, 13_000]));
        this.heal();
      },
      'unreadable blocks': () => {
        if (!cluster.isInSync) return;
        const block = random.below(BLOCKS);
        this.victim.unreadable.add(block);
        this.madeUnreadable.add(block);
      },
      'changes of the Primary': () => this.movePrimary(one),
      'power cuts': () => random.chance(0.3) && this.cutPower(one),
    };
    const name = random.pick(Object.keys(faults));
    count(name);
    faults[name]?.();
  }
  private heal(): void {
    const { cluster } = this;
    for (const one of cluster.hosts) for (const two of cluster.hosts) setLink(cluster.world, one, two, true);
    // Many read errors detach the disk.
    const isWell = (): boolean => cluster.isInSync || this.victim.disk === DiskState.Diskless;
    for (cluster.world.runUntil(isWell, 120_000, 5); this.victim.disk === DiskState.Diskless;) {
      count('detached for a read error');
      this.victim.unreadable.clear();
      cluster.world.run(15_000);
      this.victim.reattach();
    }
    cluster.awaitSync();
  }
  /** A scrub may have the device open for a moment, and may promote while no other node is Primary. */
  private promote(next: RottingHost, hasLostWrites: boolean): void {
    const primary = { command: 'primary', resource: 'r0', force: false } as const;
    const secondary = { command: 'secondary', resource: 'r0', force: false } as const;
    for (let tries = 0; next.request(primary).code <= 0; tries++) {
      if (tries > 200) throw new Error(`${next.name} cannot be promoted`);
      for (const host of this.cluster.hosts) if (host !== next && host.machine.alive) host.request(secondary);
      this.cluster.world.run(200);
    }
    this.application.start((this.primary = next), hasLostWrites);
  }
  private movePrimary(next: RottingHost): void {
    const { cluster, application } = this;
    this.heal();
    const opener = application.stop();
    cluster.world.runUntil(() => application.isIdle, 60_000, 5);
    this.primary.machine.input(() => opener?.close());
    this.primary.request({ command: 'secondary', resource: 'r0', force: false });
    cluster.world.run(this.random.pick([10, 1000]));
    this.promote(next, false);
  }
  private cutPower(host: RottingHost): void {
    const { cluster } = this;
    this.heal();
    host.machine.stop('power-lost');
    for (const run of this.scrubs) if (run.host === host) run.cancel();
    if (host === this.primary) this.application.stop();
    cluster.world.run(15_000);
    if (host === this.primary)
      this.promote(this.random.pick(cluster.disks.filter((one) => one !== host)), true);
    cluster.boot(host);
    this.heal();
  }

  private checkFindings(): void {
    const { victim, damaged } = this;
    for (const run of this.scrubs) {
      const found = [...run.all('damaged'), ...run.all('repaired')];
      // A disk that waits for a peer's copy can be found unreadable meanwhile.
      const isTrue = (block: number, { unreadable }: Damage): boolean =>
        damaged.has(block) || (unreadable !== undefined && this.madeUnreadable.has(block));
      expect(found.flatMap((one) => blocksIn([one]).filter((block) => !isTrue(block, one)))).toEqual([]);
      const judged = found.filter((one) => blocksIn([one]).some(this.isJudged));
      const saved = run.saved.filter(({ offset }) => this.isJudged(offset / BLOCK));
      expect(judged.flatMap(({ wrong }) => wrong).filter((host) => host !== victim.name)).toEqual([]);
      expect(run.all('readErrors').filter(({ host }) => host !== victim.name)).toEqual([]);
      expect(saved.filter((old) => !Buffer.from(old.base64, 'base64').includes(ROT))).toEqual([]);
      count('blocks repaired', this.repairedBy(run));
      count('read errors met by scrubs', run.all('readErrors').length);
      count('scrubs');
    }
  }
  /** A scrub's write can reach a sync target too, and must not be taken for the resync's. */
  private checkRewrites(): void {
    for (const [index, [, { offset }, data]] of this.rewrites.mock.calls.entries()) {
      if (!data.includes(ROT)) continue;
      expect(this.copiedByResync.get(offset / BLOCK)).toBeLessThanOrEqual(index);
      count('repairs that followed a wrong majority');
    }
  }
  private checkDisks(): void {
    for (const host of this.cluster.disks) {
      const wrong = Array.from({ length: BLOCKS }, (_, block) => block).filter(
        (block) =>
          this.isJudged(block) &&
          Buffer.compare(host.block(block), Application.data(this.application.written.get(block))) !== 0,
      );
      expect({ host: host.name, wrong, unreadable: [...host.unreadable] }).toEqual({
        host: host.name,
        wrong: [],
        unreadable: [],
      });
    }
  }
}

afterEach(() => void jest.restoreAllMocks());

const RUNS = [false, true].flatMap((hasChecksums) =>
  Array.from(
    { length: hasChecksums && !isRelease ? Math.ceil(SEEDS / 3) : SEEDS },
    (_, index) => [FIRST + index, hasChecksums] as const,
  ),
);

test.each(RUNS)('seed %i, checksums: %s', (seed, hasChecksums) => {
  const play = new Play(seed, hasChecksums);
  try {
    play.play();
    expect(play.problems).toEqual([]);
  } catch (error) {
    process.stderr.write(`seed ${seed}: ${play.problems.join('; ')}\n${play.logs}\n`);
    throw error;
  }
});

test('the runs had something to repair, and few blocks were exempt', () => {
  process.stderr.write(`${[...counts].map(([what, times]) => `${what}: ${times}`).join('\n')}\n`);
  expect(counts.get('runs with repairs')).toBeGreaterThanOrEqual(Math.floor(0.95 * SEEDS));
  expect(counts.get('blocks whose damage a resync copied')).toBeLessThan(
    (counts.get('blocks damaged') ?? 0) / 10,
  );
  expect(counts.get('blocks repaired')).toBeGreaterThan(10 * SEEDS);
});
