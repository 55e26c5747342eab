/**
 * The state of all resources in the text format of Prometheus, with the names and labels of drbd-reactor's exporter, so that
 * dashboards made for it work. What is ours alone begins with `udrbd_`.
 */
import { type BackupRecords } from '../host-files/backup-records';
import { type Latency, LATENCY_BUCKETS, OPERATIONS } from '../contract/latency';
import { promotionOf } from '../contract/promotion';
import { type ConnectionSnapshot, type DeviceSnapshot, type PeerDeviceSnapshot } from '../contract/snapshot';
import {
  ConnectionState,
  connectionStateName,
  DiskState,
  diskStateName,
  Role,
  roleName,
} from '../contract/states';
import { blocksOf } from '../diagnosis/bad-blocks';
import { type VolumeSpace } from '../diagnosis/disk-space';
import { type Case, type Finding } from '../diagnosis/finding';
import { blocksIn, type VolumeRecord } from '../host-files/scrub/findings';

const SECTOR = 512;

const descriptions = {
  drbdreactor_up: ['gauge', 'Always 1; named as in drbd-reactor, which this exporter replaces'],
  drbd_version: ['gauge', 'Always 1; the release is in the labels'],
  drbd_resource_resources: ['gauge', 'Resources of this host'],
  drbd_resource_role: ['gauge', '1 for the role that the resource has here'],
  drbd_resource_suspended: ['gauge', '1 while I/O is suspended'],
  drbd_resource_maypromote: ['gauge', '1 if the resource could become Primary here'],
  drbd_resource_promotionscore: ['gauge', 'How suitable this host is as Primary'],
  drbd_resource_forceiofailures: ['gauge', '1 while all I/O ends in errors'],
  drbd_connection_state: ['gauge', '1 for the state that the connection is in'],
  drbd_connection_congested: ['gauge', '1 while the peer or the network does not keep up'],
  drbd_connection_apinflight_bytes: ['gauge', 'Application writes in flight to the peer'],
  drbd_connection_rsinflight_bytes: ['gauge', 'Resync blocks in flight'],
  drbd_peerdevice_outofsync_bytes: ['gauge', 'Data that is out of sync with the peer'],
  drbd_peerdevice_sent_bytes: ['counter', 'Data sent to the peer'],
  drbd_peerdevice_received_bytes: ['counter', 'Data received from the peer'],
  drbd_device_state: ['gauge', '1 for the state that the disk is in'],
  drbd_device_client: ['gauge', '1 for a device that has no disk on purpose'],
  drbd_device_unintentionaldiskless: ['gauge', '1 for a device that should have a disk and has none'],
  drbd_device_quorum: ['gauge', '1 while the device has quorum'],
  drbd_device_open: ['gauge', '1 while somebody has the device open'],
  drbd_device_size_bytes: ['gauge', 'Size of the device'],
  drbd_device_read_bytes_total: ['counter', 'Data read from the local disk'],
  drbd_device_written_bytes_total: ['counter', 'Data written to the local disk'],
  drbd_device_alwrites_total: ['counter', 'Writes to the activity log'],
  drbd_device_bmwrites_total: ['counter', 'Writes to the bitmap'],
  drbd_device_upperpending: ['gauge', 'Pending application requests'],
  drbd_device_lowerpending: ['gauge', 'Pending requests to the local disk'],
  drbd_device_alsuspended: ['gauge', '1 while activity log updates are suspended'],
  udrbd_device_disk_wait_seconds: ['gauge', 'Age of the oldest request to the local disk'],
  udrbd_device_request_duration_seconds: ['histogram', "From the application's request to its completion"],
  udrbd_device_request_bytes_total: ['counter', 'Data that the application has read or written'],
  udrbd_device_bad_blocks: [
    'gauge',
    'Blocks that the local disk cannot give, and that no peer had a copy of',
  ],
  udrbd_device_filesystem_free_bytes: [
    'gauge',
    'Free space of the file system that holds a disk which is a file',
  ],
  udrbd_device_filesystem_size_bytes: ['gauge', 'Size of that file system'],
  udrbd_device_filesystem_promised_bytes: [
    'gauge',
    'By how much the sparse disks on that file system can still grow',
  ],
  udrbd_backup_last_success_timestamp_seconds: [
    'gauge',
    'The moment of the last good backup on this node; 0 if all have failed',
  ],
  udrbd_backup_expected_since_timestamp_seconds: ['gauge', 'When nightly backups were turned on'],
  udrbd_scrub_last_finished_timestamp_seconds: ['gauge', 'When the last whole scrub on this node ended'],
  udrbd_scrub_started_timestamp_seconds: ['gauge', 'When the scrub began that has not ended on this node'],
  udrbd_scrub_found_blocks: ['gauge', 'Damaged blocks that the last whole scrub on this node found'],
  udrbd_scrub_damaged_blocks: ['gauge', 'Blocks that scrubs on any node have found, and not seen repaired'],
  udrbd_scrub_repaired_blocks_total: ['counter', 'Blocks that scrubs on this node have repaired'],
  udrbd_connection_encrypted: ['gauge', '1 while the link to the peer is encrypted'],
  udrbd_certificate_expiry_timestamp_seconds: [
    'gauge',
    'When the first certificate expires that this node needs',
  ],
  udrbd_resource_problem: ['gauge', "1 for each problem that 'drbdadm why' explains"],
} as const;
type Name = keyof typeof descriptions;

const escaped = (text: string): string =>
  text.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
export const labelsOf = (labels: Readonly<Record<string, string | number>>): string =>
  Object.entries(labels)
    .map(([name, value]) => `${name}="${escaped(String(value))}"`)
    .join(',');

export class MetricsText {
  private readonly lines = new Map<Name, string>();
  private resources = 0;

  constructor(release: string) {
    this.put('drbdreactor_up', '', 1);
    this.put('drbd_version', labelsOf({ kmod: release, utils: release }), 1);
  }

  add({ resource, facts, space, scrub }: Case, findings: readonly Finding[], backups?: BackupRecords): void {
    this.resources += 1;
    const { info, name } = resource;
    const labels = labelsOf({ name });
    const promotion = promotionOf(resource);
    this.oneOf('drbd_resource_role', labels, Role, info.role, roleName);
    const { suspUser, suspNoData, suspFencing, suspQuorum } = info;
    this.put('drbd_resource_suspended', labels, suspUser || suspNoData || suspFencing || suspQuorum);
    this.put('drbd_resource_maypromote', labels, promotion.mayPromote);
    this.put('drbd_resource_promotionscore', labels, promotion.score);
    this.put('drbd_resource_forceiofailures', labels, info.failIo);
    for (const connection of resource.connections) this.connection(name, connection);
    for (const device of resource.devices) {
      const { volume, minor } = device;
      const ofDevice = labelsOf({ name, volume, minor });
      this.device(ofDevice, device);
      const {
        diskWait = 0,
        badBlocks = [],
        latency,
      } = facts?.volumes.find((one) => one.volume === volume) ?? {};
      this.put('udrbd_device_disk_wait_seconds', ofDevice, diskWait / 1000);
      if (latency !== undefined)
        for (const operation of OPERATIONS)
          this.latency(`${ofDevice},${labelsOf({ operation })}`, latency[operation]);
      this.put('udrbd_device_bad_blocks', ofDevice, blocksOf(badBlocks));
      for (const one of space ?? []) if (one.volume === volume) this.space(ofDevice, one);
      for (const one of scrub ?? []) if (one.volume === volume) this.scrub(ofDevice, one);
      const backup = backups?.last(name, volume);
      const expected = backups?.expectedSince(name);
      if (expected !== undefined)
        this.put('udrbd_backup_expected_since_timestamp_seconds', ofDevice, expected / 1000);
      if (backup !== undefined)
        this.put('udrbd_backup_last_success_timestamp_seconds', ofDevice, backup / 1000);
    }
    const expiry = Math.min(...(facts?.certificates ?? []).map(({ until }) => until));
    if (expiry < Infinity) this.put('udrbd_certificate_expiry_timestamp_seconds', labels, expiry / 1000);
    for (const problem of new Set(findings.map(({ id }) => id)))
      this.put('udrbd_resource_problem', labelsOf({ name, problem }), 1);
  }

  toString(): string {
    this.put('drbd_resource_resources', '', this.resources);
    return [...this.lines]
      .map(([name, lines]) => {
        const [type, help] = descriptions[name];
        return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${lines}`;
      })
      .join('');
  }

  private connection(
    resource: string,
    { name, peerNodeId, info, encryption, statistics, peerDevices }: ConnectionSnapshot,
  ): void {
    const labels = labelsOf({ name: resource, conn_name: name, peer_node_id: peerNodeId });
    this.oneOf('drbd_connection_state', labels, ConnectionState, info.connection, connectionStateName);
    this.put('udrbd_connection_encrypted', labels, encryption !== undefined);
    this.put('drbd_connection_congested', labels, statistics?.congested ?? false);
    this.put('drbd_connection_apinflight_bytes', labels, (statistics?.apInFlight ?? 0) * SECTOR);
    this.put('drbd_connection_rsinflight_bytes', labels, (statistics?.rsInFlight ?? 0) * SECTOR);
    for (const peerDevice of peerDevices) this.peerDevice(labels, peerDevice);
  }

  private peerDevice(connection: string, { volume, statistics }: PeerDeviceSnapshot): void {
    const labels = `${connection},${labelsOf({ volume })}`;
    this.put('drbd_peerdevice_outofsync_bytes', labels, (statistics?.outOfSync ?? 0) * SECTOR);
    this.put('drbd_peerdevice_sent_bytes', labels, (statistics?.sent ?? 0) * SECTOR);
    this.put('drbd_peerdevice_received_bytes', labels, (statistics?.received ?? 0) * SECTOR);
  }

  /** Nothing before the first request: most volumes are Secondary, and a histogram has many series. */
  private latency(labels: string, { count, bytes, microseconds, buckets }: Latency): void {
    if (count === 0) return;
    const name = 'udrbd_device_request_duration_seconds';
    let sum = 0;
    for (const [index, limit] of LATENCY_BUCKETS.entries())
      this.put(name, `${labels},le="${limit / 1000}"`, (sum += buckets[index] ?? 0), '_bucket');
    this.put(name, `${labels},le="+Inf"`, count, '_bucket');
    this.put(name, labels, microseconds / 1e6, '_sum');
    this.put(name, labels, count, '_count');
    this.put('udrbd_device_request_bytes_total', labels, bytes);
  }

  private space(labels: string, { free, total, promised }: VolumeSpace): void {
    this.put('udrbd_device_filesystem_free_bytes', labels, free);
    this.put('udrbd_device_filesystem_size_bytes', labels, total);
    this.put('udrbd_device_filesystem_promised_bytes', labels, promised);
  }

  private scrub(labels: string, { last, unfinished, damaged, repairedTotal }: VolumeRecord): void {
    this.put('udrbd_scrub_damaged_blocks', labels, blocksIn(damaged));
    this.put('udrbd_scrub_repaired_blocks_total', labels, repairedTotal);
    if (unfinished) this.put('udrbd_scrub_started_timestamp_seconds', labels, unfinished.startedAt / 1000);
    if (last === undefined) return;
    this.put('udrbd_scrub_last_finished_timestamp_seconds', labels, last.finishedAt / 1000);
    this.put('udrbd_scrub_found_blocks', labels, last.found);
  }

  private device(labels: string, { info, statistics }: DeviceSnapshot): void {
    const isClient = info.intentionalDiskless === true;
    this.oneOf('drbd_device_state', labels, DiskState, info.disk, diskStateName);
    this.put('drbd_device_client', labels, isClient);
    this.put('drbd_device_unintentionaldiskless', labels, !isClient && info.disk === DiskState.Diskless);
    this.put('drbd_device_quorum', labels, info.hasQuorum);
    this.put('drbd_device_open', labels, info.open ?? false);
    if (statistics === undefined) return;
    this.put('drbd_device_size_bytes', labels, statistics.size * SECTOR);
    this.put('drbd_device_read_bytes_total', labels, statistics.read * SECTOR);
    this.put('drbd_device_written_bytes_total', labels, statistics.written * SECTOR);
    this.put('drbd_device_alwrites_total', labels, statistics.alWrites);
    this.put('drbd_device_bmwrites_total', labels, statistics.bmWrites);
    this.put('drbd_device_upperpending', labels, statistics.upperPending);
    this.put('drbd_device_lowerpending', labels, statistics.lowerPending);
    this.put('drbd_device_alsuspended', labels, statistics.alSuspended);
  }

  private put(name: Name, labels: string, value: number | boolean, suffix = ''): void {
    const line = `${name}${suffix}${labels === '' ? '' : `{${labels}}`} ${Number(value)}\n`;
    this.lines.set(name, (this.lines.get(name) ?? '') + line);
  }

  /** A line for each value of a table, 1 for the one that holds; the label has the metric's own name. */
  private oneOf(
    name: Name,
    labels: string,
    table: Readonly<Record<string, number>>,
    value: number,
    nameOf: (value: number) => string,
  ): void {
    for (const each of Object.values(table))
      this.put(name, `${labels},${name}="${nameOf(each)}"`, each === value);
  }
}
