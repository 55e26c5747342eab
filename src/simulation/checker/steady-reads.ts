import { type Opener } from '../../engine/application-io';
import { type ErrnoCode } from '../../engine/ports';
import { recognise, sectorBytes, sectorsPerBlock as block } from '../model/tagged-sectors';
import { type Position } from '../model/write-history';
import { type RandomStream } from '../world/random-stream';
import { AsideBuffer } from '../world/aside-buffer';
import { type CheckedCluster } from './checked-cluster';
import { type CheckedNode } from './checked-node';

import { Violation } from '../cluster/violation';

/** Reads of one application under way at a time. */
const MOST = 4;

/**
 * What an application reads all the time, beside its other requests: whatever happens to its host, a read is likely to be under way. It gets
 * the data, sooner or later, or an error that the policies allow.
 */
export class SteadyReads {
  underWay = 0;

  constructor(
    private readonly cluster: CheckedCluster,
    private readonly node: CheckedNode,
  ) {}

  read(opener: Opener, random: RandomStream, done: () => void): void {
    if (this.underWay >= MOST) return;
    const { cluster, node } = this;
    const { hotSectors, dataSectors } = cluster.settings;
    const first = random.pick(hotSectors);
    const bytes = new AsideBuffer(Math.min(random.between(1, 2 * block), dataSectors - first) * sectorBytes);
    const asOf = cluster.history.now;
    const before = this.position;
    this.underWay++;
    cluster.histogram.count('steady read');
    const onIoDone = (error: ErrnoCode): void => {
      this.underWay--;
      if (error === 0) this.check(bytes, first, [before, this.position], asOf);
      else this.checkError(error);
      done();
    };
    node.machine.input(() => opener.read(first * sectorBytes, bytes, { onIoDone }));
  }
  /** What the disk holds that answers now. */
  private get position(): Position | undefined {
    const source = this.cluster.dataSource(this.node);
    return source === undefined ? undefined : this.cluster.positions.current(source);
  }

  private checkError(error: ErrnoCode): void {
    const { cluster, node } = this;
    const reason = whyReadsMayFail(node);
    cluster.histogram.count(`steady read: errno ${error}, ${reason ?? 'for no reason'}`);
    if (reason === undefined)
      throw new Violation(`a read on ${node.name} failed with error ${error}, which no policy allows`);
  }
  /** A read that waited may be answered by another disk than the one that was asked first: either is right. */
  private check(
    bytes: Uint8Array,
    first: number,
    positions: readonly (Position | undefined)[],
    asOf: number,
  ): void {
    const { history, positions: disks } = this.cluster;
    const known = positions.filter((position) => position !== undefined);
    if (disks.diverged || known.length < positions.length) return;
    for (let i = 0; i * sectorBytes < bytes.length; i++) {
      const sector = first + i;
      const found = recognise(bytes, i, sector);
      const wrong = known.map((position) => history.contradiction(position, asOf, sector, found));
      if (!wrong.includes(undefined))
        throw new Violation(`a steady read on ${this.node.name}: ${wrong[0] ?? ''}`);
    }
  }
}

/** The policy by which a read fails now; undefined: it has to be served, or to wait. */
function whyReadsMayFail({ engine, isPrimary, hasData, askedToResume }: CheckedNode): string | undefined {
  if (engine === undefined) return 'its host has stopped';
  if (!isPrimary) return 'it was demoted by force';
  const { hasQuorum, onNoQuorum, onNoData } = engine.ioPolicy;
  if (!hasQuorum) return onNoQuorum === 'io-error' ? 'on-no-quorum' : undefined;
  if (hasData) return undefined;
  if (onNoData === 'io-error') return 'on-no-data-accessible';
  return askedToResume ? 'resume-io' : undefined;
}

/** Milliseconds between two looks of all applications, at most. */
const LONGEST_PAUSE = 400;

/** Lets all applications read until the end of the run. */
export function readSteadily(cluster: CheckedCluster, random: RandomStream): () => void {
  const look = (): void => {
    for (const node of cluster.aliveNodes) node.application.readAside(random);
  };
  const again = (): void => {
    look();
    cluster.world.later(random.fraction() * LONGEST_PAUSE, again);
  };
  cluster.world.later(0, again);
  return look;
}
