import { type Opener } from '../../engine/application-io';
import { type ErrnoCode } from '../../engine/ports';
import { sectorBytes, sectorsPerBlock as block } from '../checker/tagged-sectors';
import { type RandomStream } from '../world/random-stream';
import { AsideBuffer } from '../world/aside-buffer';
import { type CheckedCluster } from '../checker/checked-cluster';
import { type CheckedNode } from '../checker/checked-node';
import { Violation } from '../cluster/violation';

/**
 * What an application reads all the time, beside its other requests: whatever happens to its host, a read is likely to be under way. It gets
 * the data, sooner or later, or an error that the policies allow.
 */
export function steadyRead(node: CheckedNode, opener: Opener, random: RandomStream, done: () => void): void {
  const { ledger, positions, histogram, settings } = node.cluster;
  const first = random.pick(settings.hotSectors);
  const sectors = Math.min(random.between(1, 2 * block), settings.dataSectors - first);
  const bytes = new AsideBuffer(sectors * sectorBytes);
  const wrongIn = ledger.beginRead({ first, count: sectors });
  const before = node.dataSource?.position;
  histogram.count('steady read');
  // A read that waited may be served by another disk than the one that was asked first: either is right.
  const checkData = (): void => {
    const after = node.dataSource?.position;
    if (positions.diverged || before === undefined || after === undefined) return;
    const wrong = wrongIn(bytes, [before, after]);
    if (wrong !== undefined) throw new Violation(`a steady read on ${node.name}: ${wrong.text}`);
  };
  const onIoDone = (error: ErrnoCode): void => {
    if (error === 0) checkData();
    else checkError(node, error);
    done();
  };
  node.machine.input(() => opener.read(first * sectorBytes, bytes, { onIoDone }));
}

function checkError(node: CheckedNode, error: ErrnoCode): void {
  const reason = whyReadsMayFail(node);
  node.cluster.histogram.count(`steady read: errno ${error}, ${reason ?? 'for no reason'}`);
  if (reason === undefined)
    throw new Violation(`a read on ${node.name} failed with error ${error}, which no policy allows`);
}

/** The policy by which a read fails now; undefined: it has to be served, or to wait. */
function whyReadsMayFail(node: CheckedNode): string | undefined {
  const { engine, device, isPrimary, dataSource, askedToResume } = node;
  if (engine === undefined) return 'its host has stopped';
  if (!isPrimary) return 'it was demoted by force';
  if (device?.io.flushFails !== undefined || node.application.flushFailedAt === node.cluster.world.now())
    return 'completed writes are lost, and a flush has yet to say so';
  const { hasQuorum, onNoQuorum, onNoData } = engine.ioPolicy;
  if (!hasQuorum) return onNoQuorum === 'io-error' ? 'on-no-quorum' : undefined;
  if (dataSource !== undefined)
    return dataSource.disk.faults.readError === 1 ? 'the last disk reads nothing' : undefined;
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
