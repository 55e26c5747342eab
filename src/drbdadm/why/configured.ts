/** A resource of drbd.conf as `why` compares it with what runs, and the meta-data of its disks that are not attached. */
import { type Connection, type Host, type OptionList, type Resource, type Volume } from '../../config/model';
import { ErrorCode } from '../../contract/codes';
import { type ResourceFacts, type VolumeFacts } from '../../contract/refusals';
import { type ResourceSnapshot } from '../../contract/snapshot';
import { Role } from '../../contract/states';
import {
  type Configured,
  type ConfiguredPeer,
  type ConfiguredVolume,
  type NamedNode,
} from '../../diagnosis/host-state';
import { configuration } from '../bundles/configuration';
import { type runDrbdmeta } from '../../drbdmeta/run';
import { metaDataDevice, metaDataIndexForDrbdmeta } from '../planning/back-end-words';
import { type OptionContext, optionsInContext } from '../../options/catalogue';
import { parseConfigValue } from '../../options/value';

export const utf8 = (bytes: string): string => Buffer.from(bytes, 'latin1').toString('utf8');

interface MetaDataReader {
  readonly env: NodeJS.ProcessEnv;
  readonly drbdmeta: typeof runDrbdmeta;
}

interface DumpedSuperblock {
  readonly current_uuid: string;
  readonly flags: string;
  readonly peers: readonly { readonly bitmap_uuid: string }[];
  readonly history_uuids: readonly string[];
  readonly '#meta': { readonly valid: string; readonly looks_like: string };
}
const CONSISTENT = 1;

async function stored(
  volume: Volume,
  { env, drbdmeta }: MetaDataReader,
): Promise<NonNullable<ConfiguredVolume['stored']>> {
  let text = '';
  const place = [String(volume.minor), 'v09', metaDataDevice(volume), metaDataIndexForDrbdmeta(volume)];
  await drbdmeta([...place, 'dump-superblock', '--output-format=json'], {
    env,
    programName: 'drbdmeta',
    stdout: (more) => (text += more),
    stderr: () => undefined,
  });
  if (text === '') return 'unreadable';
  const dumped = JSON.parse(text) as DumpedSuperblock;
  // Meta-data of DRBD 8.4 belong to data, whose age they do not tell here.
  if (dumped['#meta'].valid === 'NO_VALID_MD_FOUND')
    return dumped['#meta'].looks_like === 'UNKNOWN' ? 'no-meta-data' : 'v08';
  const uuids = (all: readonly string[]): string[] =>
    all.filter((one) => BigInt(one) !== 0n).map((one) => one.slice(2));
  return {
    current: dumped.current_uuid.slice(2),
    bitmap: uuids(dumped.peers.map((peer) => peer.bitmap_uuid)),
    history: uuids(dumped.history_uuids),
    isConsistent: (Number(dumped.flags) & CONSISTENT) !== 0,
  };
}

/** Numbers and free texts are left out: they are tuned while running, and one is a secret. */
function differences(context: OptionContext, configured: OptionList, running: object): readonly string[] {
  return optionsInContext(context).flatMap((spec) => {
    if (spec.kind !== 'enum' && spec.kind !== 'boolean' && spec.kind !== 'number-or-symbol') return [];
    const wanted = configured.find(({ name }) => name === spec.name)?.value ?? spec.default;
    const value: unknown = Reflect.get(running, spec.name);
    if (value === undefined || value === parseConfigValue(spec, wanted)) return [];
    return [
      `${spec.name} (${typeof value === 'boolean' ? (value ? 'yes' : 'no') : (value as string)}, not ${wanted})`,
    ];
  });
}

function otherOptions({ options, connections }: Resource, running: ResourceSnapshot): readonly string[] {
  const ofConnections = running.connections.flatMap(({ peerNodeId, options: net }) => {
    const wanted = connections.find(({ ignore, peer }) => !ignore && Number(peer?.nodeId) === peerNodeId);
    return wanted === undefined ? [] : differences('show_net_options', wanted.netOptions, net);
  });
  return [
    ...new Set([...differences('resource_options', options.resource, running.options), ...ofConnections]),
  ];
}

/** The name under which ssh reaches it. */
const hostName = ({ kind, names, address }: Host): string =>
  utf8((kind === 'floating' ? address?.address : names[0]) ?? '');

function peerOf({ ignore, peer, name, paths }: Connection): readonly ConfiguredPeer[] {
  if (ignore || peer === undefined) return [];
  const proxyHosts = paths[0]?.localProxy?.hostNames;
  return [
    {
      name: name === undefined ? hostName(peer) : utf8(name),
      nodeId: Number(peer.nodeId),
      ...(proxyHosts && { proxyOn: utf8(proxyHosts.join(' or ')) }),
    },
  ];
}

const nodeOf = (host: Host): NamedNode => ({
  name: hostName(host),
  nodeId: Number(host.nodeId),
  ...(host.kind !== 'stacked' &&
    host.volumes.every(({ disk }) => disk === undefined) && { isDiskless: true }),
  ...(host.kind === 'stacked' && { runsOn: host.names.map(utf8) }),
});

/** The daemon has given the disk up, and keeps it claimed until its requests end. Reading it could take as long. */
export const mayHang = ({ refusal }: VolumeFacts): boolean =>
  refusal?.kind === 'disk-timeout' ||
  (refusal?.kind === 'attach-refused' && refusal.code === ErrorCode.BackingDeviceClaimed);

/** Undefined where the configuration is too faulty to tell. `all`: what runs on this host, by name. */
export async function configuredOf(
  resource: Resource,
  all: ReadonlyMap<string, ResourceSnapshot>,
  facts: ResourceFacts | undefined,
  reader: MetaDataReader | undefined,
): Promise<Configured | undefined> {
  const { me } = resource;
  if (me?.nodeId === undefined || configuration().resolvePeers(resource).exitCode !== undefined)
    return undefined;
  const running = all.get(utf8(resource.name));
  const lowerName = me.lowerName && utf8(me.lowerName);
  const lower = lowerName
    ? { name: lowerName, isPrimary: all.get(lowerName)?.info.role === Role.Primary }
    : undefined;
  const volumes: ConfiguredVolume[] = [];
  for (const volume of me.volumes) {
    const hasDisk = volume.disk !== undefined;
    const isAttached =
      running?.devices.some((one) => one.volume === volume.vnr && one.disk !== undefined) === true;
    const hangs =
      facts?.volumes.some((one) => one.volume === volume.vnr && (mayHang(one) || (one.diskWait ?? 0) > 0)) ===
      true;
    const isReadable =
      hasDisk && !isAttached && !hangs && lower?.isPrimary !== false && volume.metaDisk !== undefined;
    volumes.push({
      volume: volume.vnr,
      hasDisk,
      ...(isReadable && reader && { stored: await stored(volume, reader) }),
    });
  }
  return {
    nodeId: Number(me.nodeId),
    hosts: resource.hosts.map(nodeOf),
    peers: resource.connections.flatMap(peerOf),
    volumes,
    ...(lower && { lower }),
    ...(resource.maxPeers !== undefined && { isOfInit: true }),
    ...(running && { otherOptions: otherOptions(resource, running) }),
  };
}
