import { Readable } from 'node:stream';
import { ControlError } from '../../src/program/control-error';
import { type ControlEvent } from '../../src/contract/events';
import { timestamp } from '../../src/drbdsetup/events2-command';
import { FakeEngine } from './fake-engine';
import {
  attributes,
  connectionInfo,
  connectionStatistics,
  deviceInfo,
  deviceStatistics,
  fixture,
  goldenAddress,
  goldenSnapshots,
  peerDeviceInfo,
  peerDeviceStatistics,
  resourceInfo,
  stateOutputs,
  type Attributes,
  type GoldenResource,
  type GoldenRun,
  type GoldenState,
} from './golden-state';

interface GoldenEvent {
  readonly kind: 'resource' | 'device' | 'connection' | 'peer-device' | 'path' | 'helper' | 'module-unload';
  /** Absent for the unloading of the module. */
  readonly event?: 'create' | 'change' | 'destroy' | 'rename' | 'call' | 'response';
  readonly resource: string;
  readonly volume?: number;
  readonly minor?: number;
  readonly diskless?: number;
  readonly peer?: number;
  readonly conn_name?: string;
  readonly path?: readonly [string, string];
  readonly established?: number;
  readonly continues?: number;
  readonly seq?: number;
  readonly set?: Attributes;
  readonly stat?: Attributes;
  readonly name?: string;
  readonly new_name?: string;
  readonly status?: number;
}
interface GoldenCase extends GoldenRun {
  readonly name: string;
  readonly state: GoldenState;
  readonly events: readonly GoldenEvent[];
}

/** Attributes an object has when an event mentions it: those of the state, changed by all events so far. */
class Attributed {
  private readonly info = new Map<string, Attributes>();
  private readonly stat = new Map<string, Attributes>();
  private readonly names = new Map<number, string>();

  constructor(state: GoldenState) {
    for (const resource of state.resources) this.addResource(resource);
  }

  private addResource(resource: GoldenResource): void {
    const remember = (key: string, info?: Attributes, stat?: Attributes | null): void => {
      this.info.set(key, info ?? {});
      this.stat.set(key, stat ?? {});
    };
    remember(`${resource.name} resource`, resource.info, resource.stat);
    for (const device of resource.devices ?? []) {
      const disk = {
        backing_dev_path: device.diskless ? '' : (device.backing ?? `/dev/vg/${resource.name}_${device.vol}`),
        dev_disk_state: device.diskless ? 0 : 9,
      };
      remember(`${resource.name} device ${device.vol}`, { ...disk, ...device.info }, device.stat);
      this.names.set(device.minor, `${device.vol}`);
    }
    for (const connection of resource.connections ?? []) {
      this.names.set(connection.peer, connection.name);
      remember(`${resource.name} connection ${connection.peer}`, connection.info, connection.stat);
      for (const peer of connection.pds ?? []) {
        remember(`${resource.name} peer-device ${connection.peer} ${peer.vol}`, peer.info, peer.stat);
      }
    }
  }

  /** The object's attributes after this event. */
  after(golden: GoldenEvent): { info: Attributes; stat: Attributes } {
    const { resource, kind, volume, peer, diskless } = golden;
    const identity = {
      resource: '',
      device: `${volume}`,
      connection: `${peer}`,
      'peer-device': `${peer} ${volume}`,
    };
    const key =
      `${resource} ${kind} ${kind === 'path' || kind === 'helper' || kind === 'module-unload' ? '' : identity[kind]}`.trim();
    const start: Attributes =
      kind === 'device' ? { backing_dev_path: diskless ? '' : `/dev/vg/${resource}_${volume}` } : {};
    const info = { ...(this.info.get(key) ?? start), ...golden.set };
    const stat = { ...this.stat.get(key), ...golden.stat };
    // The backing device is reported only while there is a disk.
    if (kind === 'device' && info.dev_disk_state === 0 && golden.set?.dev_disk_state === 0)
      info.backing_dev_path = '';
    this.info.set(key, info);
    this.stat.set(key, stat);
    return { info, stat };
  }

  rename(from: string, to: string): void {
    for (const map of [this.info, this.stat]) {
      for (const [key, value] of [...map]) map.set(key.replace(`${from} `, `${to} `), value);
    }
  }

  connectionName(golden: GoldenEvent): string {
    if (golden.conn_name !== undefined) this.names.set(golden.peer ?? 0, golden.conn_name);
    return this.names.get(golden.peer ?? 0) ?? '';
  }
}

function toControlEvent(golden: GoldenEvent, state: Attributed, minors: Map<string, number>): ControlEvent {
  const { resource, kind, event, volume = 0, peer = 0 } = golden;
  const common = { resource, continues: golden.continues === 1 };
  const minorKey = `${resource}/${volume}`;
  if (golden.minor !== undefined) minors.set(minorKey, golden.minor);
  const minor = minors.get(minorKey) ?? 0;
  const { info, stat } = state.after(golden);
  const link = { ...common, peerNodeId: peer, connectionName: state.connectionName(golden) };
  const action = event === 'create' || event === 'change' ? event : 'destroy';
  const gone = action === 'destroy';
  const given = (container: string, from: Attributes): Attributes => attributes(container, from);
  switch (kind) {
    case 'resource':
      if (event === 'rename') state.rename(resource, golden.new_name ?? '');
      if (event === 'rename') return { ...common, kind, action: 'rename', newName: golden.new_name ?? '' };
      return gone
        ? { ...common, kind, action }
        : {
            ...common,
            kind,
            action,
            info: resourceInfo(given('resource_info', info)),
            statistics: { writeOrdering: 2 },
          };
    case 'device':
      return gone
        ? { ...common, kind, volume, minor, action }
        : {
            ...common,
            kind,
            volume,
            minor,
            action,
            info: deviceInfo(given('device_info', info)),
            statistics: deviceStatistics(given('device_statistics', stat)),
          };
    case 'connection':
      return gone
        ? { ...link, kind, action }
        : {
            ...link,
            kind,
            action,
            info: connectionInfo(given('connection_info', info)),
            statistics: connectionStatistics(given('connection_statistics', stat)),
          };
    case 'peer-device':
      return gone
        ? { ...link, kind, volume, action }
        : {
            ...link,
            kind,
            volume,
            action,
            info: peerDeviceInfo(given('peer_device_info', info)),
            statistics: peerDeviceStatistics(given('peer_device_statistics', stat)),
          };
    case 'path': {
      const [local, remote] = golden.path ?? ['10.0.0.1/7789', `10.0.0.${peer + 1}/7789`];
      const addresses = { local: goldenAddress(local), remote: goldenAddress(remote) };
      return gone
        ? { ...link, kind, action, ...addresses }
        : { ...link, kind, action, ...addresses, established: golden.established === 1 };
    }
    case 'helper': {
      const path = golden.path && {
        local: goldenAddress(golden.path[0]),
        remote: goldenAddress(golden.path[1]),
      };
      return {
        ...common,
        kind,
        action: event === 'call' ? 'call' : 'response',
        helper: golden.name ?? '',
        status: golden.status ?? 0,
        ...(golden.peer === undefined ? {} : { peerNodeId: peer, connectionName: link.connectionName }),
        ...(path === undefined ? {} : { path }),
        ...(golden.volume === undefined ? {} : { volume, minor }),
      };
    }
    case 'module-unload':
      throw new Error('not an event');
  }
}

const stopped = new ControlError('protocol', 'stopped by the test');

async function runCase(golden: GoldenCase): Promise<{ exit: number | null; stdout: string; stderr: string }> {
  const engine = new FakeEngine();
  engine.snapshots = goldenSnapshots(golden.state);
  const state = new Attributed(golden.state);
  const minors = new Map(
    golden.state.resources.flatMap((resource) =>
      (resource.devices ?? []).map((device) => [`${resource.name}/${device.vol}`, device.minor] as const),
    ),
  );
  const events = golden.events.filter(({ event }) => event !== undefined);
  engine.live = events.map((event, index) => [
    event.seq ?? 100 + index,
    toControlEvent(event, state, minors),
  ]);
  const unloads = events.length < golden.events.length;
  if (golden.stdin === undefined) engine.end = unloads ? new ControlError('closed', 'gone') : stopped;
  const { exit, stdout, stderr } = await engine.run(golden.argv, {
    input: () =>
      Readable.from(golden.stdin === undefined || golden.stdin === '' ? [] : [Buffer.from(golden.stdin)]),
  });
  return golden.exit === null
    ? { exit: null, stdout, stderr: golden.stderr ?? '' }
    : { exit, stdout, stderr };
}

describe('events2', () => {
  const { cases }: { cases: readonly GoldenCase[] } = JSON.parse(fixture('events2.json'));
  // The filtered stream of the real tool stalls when another resource has an event; ours does not.
  const compared = cases.filter(({ name, argv }) => !(name === 'filter-stall' && argv.includes('r0')));

  it.each(
    compared.map(
      (golden) => [`${golden.name}: ${golden.argv.join(' ')} <${golden.stdin ?? ''}`, golden] as const,
    ),
  )('prints what the real tool prints: %s', async (_title, golden) => {
    const ours = await runCase(golden);
    expect(ours).toEqual({ exit: golden.exit, stdout: golden.stdout, stderr: golden.stderr ?? '' });
  });

  it('was compared in 29 cases', () => {
    process.stderr.write(`compared ${compared.length} event streams with the real tool\n`);
    expect(compared.length).toBeGreaterThanOrEqual(29);
  });

  it('does not stall when it is filtered', async () => {
    const golden = cases.find(({ name, argv }) => name === 'filter-stall' && argv.includes('r0'));
    if (golden === undefined) throw new Error('no such case');
    const { stdout } = await runCase(golden);
    expect(stdout.startsWith(golden.stdout ?? '')).toBe(true);
    expect(stdout.length).toBeGreaterThan((golden.stdout ?? '').length);
    expect(stdout).not.toMatch(/ name:(?!r0 )/);
  });
});

describe('events2 --now', () => {
  it('prints every recorded state as the real tools do', async () => {
    const recordings: readonly (readonly [
      string | undefined,
      Readonly<Record<string, { runs: readonly GoldenRun[] }>>,
    ])[] = [
      [undefined, stateOutputs.scenarios],
      ['9.22', JSON.parse(fixture('state-outputs-9.22.json')).scenarios],
    ];
    let compared = 0;
    for (const [compat, scenarios] of recordings) {
      for (const [name, { runs }] of Object.entries(scenarios)) {
        for (const run of runs.filter(({ argv }) => argv[0] === 'events2')) {
          const engine = new FakeEngine();
          engine.snapshots = goldenSnapshots(stateOutputs.scenarios[name]?.state ?? { resources: [] });
          const outcome = await engine.run(run.argv, {
            env: { UDRBD_RUN_DIR: '/nonexistent', UDRBD_COMPAT: compat },
          });
          expect([name, run.argv, outcome]).toEqual([
            name,
            run.argv,
            { exit: run.exit, stdout: run.stdout, stderr: run.stderr },
          ]);
          compared += 1;
        }
      }
    }
    process.stderr.write(`compared ${compared} outputs of events2 --now\n`);
    expect(compared).toBeGreaterThanOrEqual(40);
  });
});

describe('a timestamp', () => {
  it('is local time with microseconds and zone', () => {
    expect(timestamp(Date.UTC(2026, 0, 2, 3, 4, 5) + 678.25)).toMatch(
      /^202\d-\d\d-\d\dT\d\d:\d\d:05\.678250[+-]\d\d:\d\d$/,
    );
  });
});
