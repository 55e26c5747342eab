// Outputs recorded from drbdsetup 9.34 with a real DRBD 9 kernel module (fixtures/drbdsetup/real-9).
import fs from 'node:fs';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import {
  type ConnectionSnapshot,
  type DeviceSnapshot,
  type PeerDeviceSnapshot,
  type ResourceSnapshot,
  type SocketAddress,
} from '../../src/contract/snapshot';
import { ConnectionState, DiskState, ReplicationState, Role, WriteOrdering } from '../../src/contract/states';
import { promotionOf } from '../../src/contract/promotion';
import { sortedForDisplay } from '../../src/drbdsetup/display-order';
import { renderStatusJson } from '../../src/drbdsetup/status-json';
import { renderStatus } from '../../src/drbdsetup/status-text';
import {
  type ModelConnection,
  type ModelDevice,
  type ModelResource,
} from '../../src/drbdsetup/events2-model';

const folder = path.join(__dirname, '../../fixtures/drbdsetup/real-9');
const runs = fs.readdirSync(folder).filter((name) => /^\d/.test(name));

interface Recorded {
  readonly label: string;
  readonly outputs: readonly { readonly cmd: string; readonly rc: number; readonly stdout: string }[];
}
const snapshots: readonly Recorded[] = runs.flatMap((run) => {
  const lines = gunzipSync(fs.readFileSync(path.join(folder, run, 'snapshots.jsonl.gz'))).toString('utf8');
  return lines
    .trim()
    .split('\n')
    .map((line): Recorded => JSON.parse(line));
});

type Json = Readonly<Record<string, unknown>>;
const zero = '0000000000000000';
const number = (from: Json, key: string): number => Number(from[key] ?? 0);
const list = (from: Json, key: string): readonly Json[] => from[key] as readonly Json[];
const valueOf = <T extends number>(table: Readonly<Record<string, T>>, name: unknown): T => {
  const value = table[String(name)];
  if (value === undefined) throw new Error(`state ${String(name)}`);
  return value;
};

const address = (from: unknown): SocketAddress => {
  const { address: host, port, family } = from as { address: string; port: number; family: 'ipv4' };
  return { family, host, port };
};

function device(from: Json): DeviceSnapshot {
  return {
    minor: number(from, 'minor'),
    volume: number(from, 'volume'),
    options: {},
    info: {
      disk: valueOf(DiskState, from['disk-state']),
      intentionalDiskless: from.client === true,
      hasQuorum: from.quorum === true,
      open: from.open === true,
      backingDevice: '',
    },
    statistics: {
      size: 2 * number(from, 'size'),
      read: 2 * number(from, 'read'),
      written: 2 * number(from, 'written'),
      alWrites: number(from, 'al-writes'),
      bmWrites: number(from, 'bm-writes'),
      upperPending: number(from, 'upper-pending'),
      lowerPending: number(from, 'lower-pending'),
      upperBlocked: false,
      lowerBlocked: false,
      alSuspended: false,
      exposedUuid: zero,
      currentUuid: zero,
      diskFlags: 0,
      historyUuids: [],
    },
  };
}

function peerDevice(from: Json): PeerDeviceSnapshot {
  const words = String(from['resync-suspended']).split(',');
  return {
    volume: number(from, 'volume'),
    options: {},
    info: {
      replication: valueOf(ReplicationState, from['replication-state']),
      disk: valueOf(DiskState, from['peer-disk-state']),
      resyncSuspUser: words.includes('user'),
      resyncSuspPeer: words.includes('peer'),
      resyncSuspDependency: words.includes('dependency'),
      resyncSuspMaxParallel: words.includes('max-parallel'),
      intentionalDiskless: from['peer-client'] === true,
    },
    statistics: {
      received: 2 * number(from, 'received'),
      sent: 2 * number(from, 'sent'),
      pending: number(from, 'pending'),
      unacked: number(from, 'unacked'),
      outOfSync: 2 * number(from, 'out-of-sync'),
      resyncFailed: number(from, 'rs-failed'),
      bitmapUuid: zero,
      flags: 0,
      rsTotal: number(from, 'rs-total'),
      ovStartSector: number(from, 'ov-start-sector'),
      ovStopSector: number(from, 'ov-stop-sector'),
      ovPosition: number(from, 'ov-position'),
      ovLeft: number(from, 'ov-left'),
      ovSkipped: number(from, 'ov-skipped'),
      rsSameCsum: number(from, 'rs-same-csum'),
      rsDtStartMs: number(from, 'rs-dt-start-ms'),
      rsPausedMs: number(from, 'rs-paused-ms'),
      rsDt0Ms: number(from, 'rs-dt0-ms'),
      rsDb0Sectors: number(from, 'rs-db0-sectors'),
      rsDt1Ms: number(from, 'rs-dt1-ms'),
      rsDb1Sectors: number(from, 'rs-db1-sectors'),
      cSyncRate: 1024 * number(from, 'want'),
      uuidFlags: 0x20,
    },
  };
}

function connection(from: Json): ConnectionSnapshot {
  return {
    peerNodeId: number(from, 'peer-node-id'),
    name: String(from.name),
    options: { tls: from.tls === true },
    info: {
      connection: valueOf(ConnectionState, from['connection-state']),
      role: valueOf(Role, from['peer-role']),
    },
    statistics: {
      congested: from.congested === true,
      apInFlight: number(from, 'ap-in-flight'),
      rsInFlight: number(from, 'rs-in-flight'),
    },
    paths: list(from, 'paths').map((each) => ({
      local: address(each.this_host),
      remote: address(each.remote_host),
      established: each.established === true,
    })),
    peerDevices: list(from, 'peer_devices').map(peerDevice),
  };
}

function resource(from: Json): ResourceSnapshot {
  const ordering = String(from['write-ordering']);
  const writeOrdering = valueOf(WriteOrdering, ordering.charAt(0).toUpperCase() + ordering.slice(1));
  return {
    name: String(from.name),
    nodeId: number(from, 'node-id'),
    drbd8Compat: false,
    options: {},
    info: {
      role: valueOf(Role, from.role),
      suspUser: from['suspended-user'] === true,
      suspNoData: from['suspended-no-data'] === true,
      suspFencing: from['suspended-fencing'] === true,
      suspQuorum: from['suspended-quorum'] === true,
      failIo: from['force-io-failures'] === true,
    },
    statistics: { writeOrdering },
    devices: list(from, 'devices').map(device),
    connections: list(from, 'connections').map(connection),
  };
}

describe('a real kernel', () => {
  it('gives status outputs that are ours', () => {
    const counts = { json: 0, text: 0, moved: 0 };
    for (const { label, outputs } of snapshots) {
      const find = (cmd: string): string | undefined => outputs.find((output) => output.cmd === cmd)?.stdout;
      const json = find('drbdsetup status --json');
      if (json === undefined) continue;
      const parsed: readonly Json[] = JSON.parse(json);
      const state = sortedForDisplay(parsed.map(resource));
      expect([label, renderStatusJson(state, { dialect: 'current', paths: true })]).toEqual([label, json]);
      counts.json += 1;
      const text = find('drbdsetup status');
      const settings = { verbose: 0, statistics: false, colors: false, terminal: false, columns: 80 };
      // blocked: is not in the JSON; while a resync runs the numbers move from one call to the next.
      const ours = renderStatus(state, { ...settings, dialect: 'current' });
      if (ours === text?.replaceAll(/ +blocked:upper/g, '')) counts.text += 1;
      else counts.moved += 1;
    }
    process.stderr.write(`compared with a real kernel: ${JSON.stringify(counts)}\n`);
    expect(counts.json).toBeGreaterThanOrEqual(85);
    expect(counts.text).toBeGreaterThanOrEqual(87);
    // In these the state changed between the two calls: numbers of a resync, Unconnected and Connecting.
    expect(counts.moved).toBeLessThanOrEqual(4);
  });
});

/** The state of a resource as the lines of a recorded stream tell it, for the promotion score. */
class Replayed {
  private info: ModelResource['info'] = {
    role: Role.Secondary,
    suspUser: false,
    suspNoData: false,
    suspFencing: false,
    suspQuorum: false,
    failIo: false,
  };
  private readonly devices = new Map<string, ModelDevice>();
  private readonly connections = new Map<
    string,
    ModelConnection & { peers: Map<string, ModelConnection['peerDevices'][number]> }
  >();

  /** Applies a line other than that of the resource. */
  apply(kind: string, action: string, keys: ReadonlyMap<string, string>): void {
    const has = <T extends number>(table: Readonly<Record<string, T>>, key: string, old: T): T =>
      keys.has(key) ? valueOf(table, keys.get(key)) : old;
    const [name = '', volume = ''] = [keys.get('conn-name'), keys.get('volume')];
    if (kind === 'device') {
      if (action === 'destroy') return void this.devices.delete(volume);
      const { info } = this.devices.get(volume) ?? device({ 'disk-state': 'Diskless', quorum: true });
      const quorum = keys.has('quorum') ? keys.get('quorum') === 'yes' : info.hasQuorum;
      const next = { ...info, disk: has(DiskState, 'disk', info.disk), hasQuorum: quorum };
      this.devices.set(volume, { volume: Number(volume), minor: 0, info: next, statistics: undefined });
    } else if (kind === 'connection') {
      if (action === 'destroy') return void this.connections.delete(name);
      const known = this.connections.get(name);
      const role = has(Role, 'role', known?.info.role ?? Role.Unknown);
      const peers = known?.peers ?? new Map();
      const state = { connection: ConnectionState.Connected, role };
      this.connections.set(name, {
        name,
        peerNodeId: 0,
        info: state,
        statistics: undefined,
        peerDevices: [],
        paths: [],
        peers,
      });
    } else if (kind === 'peer-device') {
      const peers = this.connections.get(name)?.peers;
      if (action === 'destroy') return void peers?.delete(volume);
      const base = { 'replication-state': 'Off', 'peer-disk-state': 'DUnknown', 'resync-suspended': 'no' };
      const { info, statistics } = peers?.get(volume) ?? peerDevice({ ...base, volume: Number(volume) });
      const disk = has(DiskState, 'peer-disk', info.disk);
      peers?.set(volume, { volume: Number(volume), info: { ...info, disk }, statistics });
    }
  }

  role(name: string): void {
    this.info = { ...this.info, role: valueOf(Role, name) };
  }

  model(): ModelResource {
    const connections = [...this.connections.values()].map((each) => ({
      ...each,
      peerDevices: [...each.peers.values()],
    }));
    return {
      name: 'r0',
      info: this.info,
      statistics: undefined,
      devices: [...this.devices.values()],
      connections,
    };
  }
}

const keysOf = (words: readonly string[]): ReadonlyMap<string, string> =>
  new Map(
    words.map((word) => [word.slice(0, word.indexOf(':')), word.slice(word.indexOf(':') + 1)] as const),
  );

describe('recorded event streams of a real kernel', () => {
  it('have our promotion scores', () => {
    let compared = 0;
    for (const run of runs) {
      for (const file of fs
        .readdirSync(path.join(folder, run))
        .filter((name) => name.startsWith('events2-'))) {
        const lines = fs
          .readFileSync(path.join(folder, run, file), 'utf8')
          .trim()
          .split('\n');
        const replayed = new Replayed();
        let score: string | undefined = '0';
        let stamp: string | undefined;
        for (const line of lines) {
          const [time, action = '', kind = '', ...words] = line.split(' ');
          const keys = keysOf(words);
          if (time !== stamp && stamp !== undefined && score !== undefined) {
            expect([run, file, stamp, String(promotionOf(replayed.model()).score)]).toEqual([
              run,
              file,
              stamp,
              score,
            ]);
            compared += 1;
          }
          stamp = time;
          if (kind !== 'resource') replayed.apply(kind, action, keys);
          else if (action === 'destroy') score = undefined;
          else {
            const role = keys.get('role');
            if (role !== undefined) replayed.role(role);
            score = keys.get('promotion_score') ?? score;
          }
        }
      }
    }
    process.stderr.write(`compared ${compared} promotion scores with a real kernel's streams\n`);
    expect(compared).toBeGreaterThanOrEqual(1500);
  });
});
