/** Hundreds of connections that begin at once, as after the start of a host. */
import { type HandshakeTurn, HandshakeTurns } from '../../../src/engine/model/handshake-turns';
import { World } from '../../../src/simulation/world/world';

interface Begun {
  readonly turn: HandshakeTurn;
  begun: boolean;
}
function manyTurns(count: number): {
  readonly world: World;
  readonly all: readonly Begun[];
  turns: HandshakeTurns;
} {
  const world = new World(1);
  const turns = new HandshakeTurns(world.addHost('alpha', ['10.0.0.1']).start().scheduler);
  const all = Array.from({ length: count }, () => begin(turns, '10.0.0.2'));
  return { world, all, turns };
}
function begin(turns: HandshakeTurns, peer: string): Begun {
  const entry: Begun = { turn: turns.turnOf(peer, () => (entry.begun = true)), begun: false };
  entry.turn.request();
  return entry;
}
const begunOf = (all: readonly Begun[]): number => all.filter(({ begun }) => begun).length;

it('lets few agree with a peer at a time, and the next one when one is done', () => {
  const { world, all } = manyTurns(300);
  const few = begunOf(all);
  expect(few).toBeLessThan(50);
  world.host('alpha').input(() => all.slice(0, 3).forEach(({ turn }) => turn.end()));
  world.run(1);
  expect(begunOf(all)).toBe(few + 3);
});

it('lets nobody wait with whom the peer has begun, nor for another peer', () => {
  const { all, turns } = manyTurns(300);
  const last = all[299];
  last?.turn.begin();
  expect(last?.begun).toBe(true);
  expect(begin(turns, '10.0.0.3').begun).toBe(true);
});

it('lets one that I/O waits for go next, and no more at a time for that', () => {
  const { world, all } = manyTurns(300);
  const few = begunOf(all);
  for (const { turn } of all.slice(200)) turn.hurry();
  world.host('alpha').input(() => all[0]?.turn.end());
  world.run(1);
  expect([all[200]?.begun, begunOf(all)]).toEqual([true, few + 1]);
});

it('lets fewer begin where timers are late', () => {
  const begunAfterTwoSeconds = (late: number): number => {
    const world = new World(1);
    const { scheduler } = world.addHost('alpha', ['10.0.0.1']).start();
    const after = scheduler.after.bind(scheduler);
    scheduler.after = (delay, waiter) => after(delay + late, waiter);
    const turns = new HandshakeTurns(scheduler);
    const all = Array.from({ length: 300 }, () => begin(turns, '10.0.0.2'));
    world.run(2000);
    return begunOf(all);
  };
  expect(begunAfterTwoSeconds(0)).toBeGreaterThan(150);
  expect(begunAfterTwoSeconds(20)).toBeLessThan(20);
});

it('goes on although a peer never answers', () => {
  const { world, all } = manyTurns(300);
  world.run(10_000);
  expect(begunOf(all)).toBe(300);
});
