/** What a restart of the daemon remembers of completed writes that were lost. */
import { type IoWaiter, type Opener } from '../../../src/engine/application-io';
import { noteDroppedWrite } from '../../../src/engine/data/writes/own-cache';
import { type Pending } from '../hosts/quorum-cluster';
import { RestartingCluster } from './restarting-cluster';

type Request = (opener: Opener, waiter: IoWaiter) => void;
const read: Request = (opener, waiter) => opener.read(0, new Uint8Array(4096), waiter);
const flush: Request = (opener, waiter) => opener.flush(waiter);

/** The cluster's application never flushes. */
function loseWrite(how: 'reload' | 'crash') {
  const cluster = new RestartingCluster({ disks: 2, clients: 1 });
  const [a] = cluster.named;
  cluster.startWriting(a);
  a.machine.input(() => a.engine.minors.forEach(noteDroppedWrite));
  const restart = (): void =>
    cluster.expectResumed(how === 'reload' ? cluster.reload(a) : cluster.crashDaemon(a)());
  /** Whether each of the requests of another writer succeeds. */
  const succeed = (...requests: Request[]): boolean[] => {
    const opener = a.open(true);
    const results = requests.map((request) => {
      const pending: Pending = {};
      a.machine.input(() => request(opener, { onIoDone: (error) => void (pending.error = error) }));
      cluster.until(() => pending.error !== undefined);
      return pending.error === 0;
    });
    a.machine.input(() => opener.close());
    return results;
  };
  return { restart, succeed };
}

describe.each(['reload', 'crash'] as const)('after a %s', (how) => {
  test('reads fail until a flush has reported the loss', () => {
    const { restart, succeed } = loseWrite(how);
    restart();
    expect(succeed(read, flush, read, flush)).toEqual([false, false, true, true]);
  });

  test('a writer that has not flushed since keeps its flush error, but makes no read fail', () => {
    const { restart, succeed } = loseWrite(how);
    expect(succeed(flush, read)).toEqual([false, true]);
    restart();
    expect(succeed(read)).toEqual([true]);
    restart();
    expect(succeed(read, flush, flush)).toEqual([true, false, true]);
  });
});
