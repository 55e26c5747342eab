import { once } from 'node:events';
import net from 'node:net';
import { InputQueue } from '../../src/daemon/network/input-queue';
import { pause, stall, until } from '../until';

/** What was left to a later turn of the event loop has been done. */
const tick = (): Promise<void> => new Promise((resolve) => setImmediate(() => setImmediate(resolve)));
const throwing = (error: unknown): void => {
  throw error;
};

describe('the input queue', () => {
  test('runs an input to completion, then its tasks, then the next input', () => {
    const seen: string[] = [];
    const queue = new InputQueue(throwing);
    queue.input(() => {
      queue.soon({ run: () => seen.push('task 1') });
      queue.input(() => seen.push('second input'));
      queue.soon({
        run: () => {
          seen.push('task 2');
          queue.soon({ run: () => seen.push('task of a task') });
        },
      });
      seen.push('first input');
    });
    expect(seen).toEqual(['first input', 'task 1', 'task 2', 'task of a task', 'second input']);
  });
  test('tells the present time within an input that has stood still, as the read lease needs it', () => {
    const queue = new InputQueue(throwing);
    let passed = 0;
    queue.input(() => {
      const began = queue.now();
      stall(20);
      passed = queue.now() - began;
    });
    expect(passed).toBeGreaterThan(10);
  });
  test('hears of all streams that have closed before a timeout ends', async () => {
    const seen: string[] = [];
    const queue = new InputQueue(throwing);
    queue.after(100, { onTimer: () => seen.push('timeout') });
    for (let stream = 0; stream < 10; stream++)
      queue.unhurried(() => {
        stall(25);
        seen.push('closed');
      });
    await until('all is heard', () => seen.length === 11);
    expect(seen.at(-1)).toBe('timeout');
  });
  test('sends before it starts disk operations, and both after all inputs of the round', () => {
    const seen: string[] = [];
    const queue = new InputQueue(throwing);
    queue.input(() => {
      queue.afterWriters({ endRound: () => seen.push('disk') });
      queue.afterInputs({ endRound: () => seen.push('network') });
      queue.later(() => seen.push('completion'));
    });
    expect(seen).toEqual(['network', 'disk', 'completion']);
  });
  test('sends a few bytes at the end of the turn, with what the disk operations lead to', () => {
    const seen: string[] = [];
    const queue = new InputQueue(throwing);
    queue.input(() => {
      queue.afterTurn({ endRound: () => seen.push('acknowledgements') });
      queue.afterWriters({
        endRound: () => {
          seen.push('disk');
          queue.laterTask({ run: () => seen.push('completion') });
        },
      });
      queue.afterInputs({ endRound: () => seen.push('network') });
    });
    expect(seen).toEqual(['network', 'disk', 'completion', 'acknowledgements']);
  });
  test('a few bytes to send outside of a turn leave too', async () => {
    const queue = new InputQueue(throwing);
    let sent = 0;
    queue.afterTurn({ endRound: () => sent++ });
    expect(sent).toBe(0);
    await tick();
    expect(sent).toBe(1);
  });
  test('later never runs within the call', async () => {
    const seen: string[] = [];
    const queue = new InputQueue(throwing);
    queue.later(() => seen.push('later'));
    expect(seen).toEqual([]);
    await tick();
    expect(seen).toEqual(['later']);
  });
  test('tasks asked for outside of an input run too', async () => {
    const queue = new InputQueue(throwing);
    let ran = false;
    queue.soon({ run: () => (ran = true) });
    await tick();
    expect(ran).toBe(true);
  });
  test('timers come as inputs, not early, and not after cancel', async () => {
    const queue = new InputQueue(throwing);
    const began = queue.now();
    let fired = 0;
    let late = Infinity;
    queue.after(20, {
      onTimer: () => {
        fired++;
        late = queue.now() - began;
      },
    });
    const cancelled = queue.after(10, { onTimer: () => (fired += 100) });
    cancelled.cancel();
    await until('the timer', () => fired > 0);
    await pause(20);
    expect(fired).toBe(1);
    expect(late).toBeGreaterThanOrEqual(20);
  });
  test('hears what arrived during a stall before the timers that ran out', async () => {
    const queue = new InputQueue(throwing);
    const peer = net.createServer().listen(0, '127.0.0.1');
    await once(peer, 'listening');
    const { port } = peer.address() as net.AddressInfo;
    const socket = net.connect(port, '127.0.0.1');
    const [accepted] = (await once(peer, 'connection')) as [net.Socket];
    const seen: string[] = [];
    const ended = new Promise<void>((resolve) => queue.after(60, { onTimer: () => resolve() }));
    const patience = queue.after(30, { onTimer: () => seen.push('gave up') });
    socket.on('data', () =>
      queue.input(() => {
        seen.push('answer');
        patience.cancel();
      }),
    );
    accepted.write('pong');
    stall(60);
    await ended;
    expect(seen).toEqual(['answer']);
    socket.destroy();
    peer.close();
  });
  test('lets the operating system speak while inputs keep coming', async () => {
    const queue = new InputQueue(throwing);
    let rounds = 0;
    let stop = false;
    const again = (): void => {
      rounds++;
      if (!stop) queue.later(again);
    };
    queue.input(again);
    // Were the operating system not heard, this would never end.
    await until('a few rounds', () => rounds > 10);
    stop = true;
  });
  test('after an input threw nothing runs any more', async () => {
    const faults: unknown[] = [];
    const queue = new InputQueue((error) => faults.push(error));
    let ran = false;
    queue.input(() => {
      queue.later(() => (ran = true));
      throw new Error('engine fault');
    });
    queue.input(() => (ran = true));
    await tick();
    expect(faults).toHaveLength(1);
    expect(ran).toBe(false);
  });
});
