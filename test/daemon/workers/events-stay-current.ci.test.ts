/**
 * Whatever workers start, stall, crash or reload, a reader of `drbdsetup events2` comes to know what `events2 --now` prints. The control
 * servers, their sockets and the readers are real; in place of an engine each worker has a list of resources.
 */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import * as fc from 'fast-check';
import { type ControlEvent, dumpEvents } from '../../../src/contract/events';
import { type ResourceSnapshot } from '../../../src/contract/snapshot';
import { Role } from '../../../src/contract/states';
import { ControlServer } from '../../../src/daemon/control/server';
import { Workers, type WorkersContext } from '../../../src/daemon/workers/workers';
import { forgetConnections } from '../../../src/drbdsetup/connections';
import { runDrbdsetup } from '../../../src/drbdsetup/run';
import { workerFolder } from '../../../src/host-files/worker-files';
import { sampleSnapshot } from '../../contract/sample-snapshot';
import { replayEvents, staleFacts } from '../../drbdsetup/replayed-events';
import { pause, until } from '../../until';

jest.mock('../../../src/system/processes', () => ({ startProgram: () => 0, reap: () => false }));

class Worker {
  readonly resources = new Map<string, ResourceSnapshot>();
  server: ControlServer | undefined;
  private stalled: PromiseWithResolvers<void> | undefined;

  constructor(
    private readonly directory: string,
    readonly number: number,
    private readonly others?: () => Workers | undefined,
  ) {}

  async start() {
    const { directory, others } = this;
    const folder = workerFolder(directory, this.number);
    fs.mkdirSync(folder, { recursive: true, mode: 0o700 });
    this.server = await ControlServer.listen(
      { directory, folder, nodeName: 'alpha', release: 'test', eventBacklog: 20_000 },
      {
        onRequest: () => undefined,
        snapshots: (scope) => [...this.resources.values()].filter(({ name }) => name === (scope ?? name)),
        beforeSending: () => this.stalled?.promise,
        get others() {
          return others?.();
        },
      },
    );
  }
  stall() {
    this.stalled ??= Promise.withResolvers();
  }
  goOn() {
    this.stalled?.resolve();
    this.stalled = undefined;
    this.server?.release();
  }
  async crash() {
    this.goOn();
    await this.server?.close();
    this.resources.delete(`r${this.number}-0`);
    await this.start();
  }

  /** Creates the resource, or changes its role. */
  change(slot: number) {
    const name = `r${this.number}-${slot}`;
    const before = this.resources.get(name);
    const role = before?.info.role === Role.Primary ? Role.Secondary : Role.Primary;
    const sample = sampleSnapshot(name);
    const snapshot = { ...sample, info: { ...sample.info, role } };
    this.resources.set(name, snapshot);
    for (const event of dumpEvents(snapshot))
      this.server?.publish({ ...event, action: before ? 'change' : 'create' } as ControlEvent);
  }
  destroy(slot: number) {
    const resource = `r${this.number}-${slot}`;
    if (this.resources.delete(resource))
      this.server?.publish({ kind: 'resource', action: 'destroy', resource, continues: false });
  }
}

class Node {
  private readonly directory = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-events-'));
  private pool: Workers | undefined;
  private readonly first = new Worker(this.directory, 1, () => this.pool);
  private readonly workers = new Map([[1, this.first]]);
  readonly readers: { text: string; status: Promise<number> }[] = [];

  static async run(use: (node: Node) => Promise<void>) {
    const node = new Node();
    await node.first.start();
    const host = { subscribe: () => undefined, resyncLimit: { most: 0 } };
    const context = {
      directory: node.directory,
      control: node.first.server,
      host,
      command: [],
      log: { write: () => undefined },
      resyncs: { follow: () => undefined },
    };
    node.pool = new Workers(context as unknown as WorkersContext);
    try {
      await use(node);
    } finally {
      await node.end();
    }
  }
  async worker(number: number): Promise<Worker> {
    const known = this.workers.get(number);
    if (known !== undefined) return known;
    const worker = new Worker(this.directory, number);
    this.workers.set(number, worker);
    await worker.start();
    this.pool?.start(number);
    return worker;
  }
  events2(...words: string[]) {
    const reader = { text: '', status: Promise.resolve(0) };
    const stdout = (text: string) => void (reader.text += text);
    const env = { UDRBD_RUN_DIR: this.directory };
    reader.status = runDrbdsetup(['events2', ...words], {
      env,
      programName: 'drbdsetup',
      stdout,
      stderr: () => undefined,
    });
    return reader;
  }
  follow() {
    const reader = this.events2();
    this.readers.push(reader);
    return reader;
  }
  async expectReadersCurrent() {
    for (const worker of this.workers.values()) worker.goOn();
    const now = this.events2('--now');
    expect(await now.status).toBe(0);
    const stale = () =>
      this.readers.flatMap(({ text }) =>
        text.includes('exists -') ? staleFacts(text, now.text) : 'no dump',
      );
    await until(
      () => stale().join('\n'),
      () => stale().length === 0,
      10_000,
    );
  }
  private async end() {
    for (const worker of this.workers.values()) worker.goOn();
    await this.first.server?.close();
    await Promise.all(this.readers.map(({ status }) => status));
    // The first worker would look for the others for ever.
    for (const worker of this.pool?.concerned() ?? []) Object.assign(worker, { connect: () => undefined });
    for (const worker of this.workers.values()) if (worker !== this.first) await worker.server?.close();
    forgetConnections();
    fs.rmSync(this.directory, { recursive: true });
  }
}

const steps = {
  follow: (node: Node) => node.follow(),
  change: (_: Node, worker: Worker, slot: number) => worker.change(slot),
  changeAgain: (_: Node, worker: Worker, slot: number) => worker.change(slot),
  destroy: (_: Node, worker: Worker, slot: number) => worker.destroy(slot),
  overflow: (_: Node, worker: Worker, slot: number) => Array.from({ length: 11 }, () => worker.change(slot)),
  stall: (_: Node, worker: Worker) => worker.stall(),
  beginReload: (_: Node, worker: Worker) => worker.server?.isAtRest === true && worker.server.hold(),
  goOn: (_: Node, worker: Worker) => worker.goOn(),
  // Readers end with the first worker.
  crash: (_: Node, worker: Worker) => worker.number > 1 && worker.crash(),
};
const step = fc.record({
  name: fc.constantFrom(...(Object.keys(steps) as (keyof typeof steps)[])),
  number: fc.integer({ min: 1, max: 4 }),
  slot: fc.nat(1),
  isAwaited: fc.boolean(),
});

test('the replayed events equal events2 --now', () =>
  fc.assert(
    fc.asyncProperty(fc.array(step, { minLength: 15, maxLength: 40 }), (history) =>
      Node.run(async (node) => {
        node.follow();
        for (const { name, number, slot, isAwaited } of history) {
          await steps[name](node, await node.worker(number), slot);
          if (isAwaited) await pause(3);
        }
        await node.expectReadersCurrent();
        for (const number of [1, 2, 3]) (await node.worker(number)).change(1);
        await node.expectReadersCurrent();
      }),
    ),
    { numRuns: 40, endOnFailure: true },
  ));

test('a worker that hangs holds up no event of the others, neither for a new reader nor after a loss', () =>
  Node.run(async (node) => {
    const [hanging, crashing] = [await node.worker(2), await node.worker(3)];
    const earlier = node.follow();
    hanging.change(1);
    await node.expectReadersCurrent();
    hanging.stall();
    hanging.change(1);
    await crashing.crash();
    const later = node.follow();
    crashing.change(1);
    for (const reader of [earlier, later]) {
      await until('the event', () => 'resource r3-1' in replayEvents(reader.text));
      expect(replayEvents(reader.text)['resource r2-1']).toMatchObject({ role: 'Primary' });
    }
    expect(await node.events2('--now', 'r3-1').status).toBe(0);
    await node.expectReadersCurrent();
  }));
