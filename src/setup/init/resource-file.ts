/** The text of the resource file. The options are those under which the manual promises safety for the layout. */
import net from 'node:net';
import { type Cluster, type ClusterNode, diskfulNodes, endpoint } from '../cluster';
import { sealed } from '../file-history';
import { noteLines } from '../join-notes';
import { extentsIn } from '../log-size';
import { pingOptions } from '../timeouts';

export const TWO_NODES = [
  'With two nodes and no tiebreaker, neither can tell a dead peer from a cut link, so there is no quorum.',
  'Fail-over is by hand, after you have made sure that the other node is down. If both are written to while',
  "apart (split brain), one side's writes have to be discarded. A third machine needs no disk to prevent that.",
];

/** It also tells the files that have these options from those of 0.2. */
export const LONE_BOOT = "A node that boots alone waits for its peer, or for 'drbdadm primary --force'.";

/** In DRBD, 5 means that the peer is out of reach. It then counts as Outdated only if the own disk is UpToDate. */
export const PEER_IS_UNREACHABLE = 'exit 5';

const indented = (lines: readonly string[]): string[] => lines.map((line) => (line ? `    ${line}` : ''));
const section = (head: string, lines: readonly string[]): string[] =>
  lines.length === 0 ? [] : ['', `${head} {`, ...indented(lines), '}'];

function resourceOptions(cluster: Cluster): string[] {
  if (cluster.nodes.length < 3) return [];
  const isManaged = cluster.manager !== undefined;
  const reaction = isManaged ? 'io-error' : 'suspend-io';
  return [
    '# Only the side with most of the nodes may write: no split brain.',
    'quorum majority;',
    ...(diskfulNodes(cluster).length < 3
      ? [
          '# While one disk is missing, writes have a single copy. The next option',
          '# prevents that, but stops I/O while either disk is missing: there is no fail-over.',
          '# quorum-minimum-redundancy 2;',
        ]
      : [
          '# A node whose disk has failed still votes. A write must reach most of the disks, too,',
          '# not counting those of nodes that have left: after the others were shut down, the last',
          '# node goes on with one copy. With a number here, such as 2, I/O stops instead.',
          ...(diskfulNodes(cluster).length > 3
            ? ['# A node that all others have lost does not count either, as long as two disks remain.']
            : []),
          'quorum-minimum-redundancy majority;',
        ]),
    isManaged
      ? '# A node that is cut off gets errors, so that its services can be stopped.'
      : '# On a node that is cut off, I/O waits until the others are back.',
    `on-no-quorum ${reaction};`,
    `on-no-data-accessible ${reaction};`,
    '# If another node has taken over meanwhile, this one steps down.',
    'on-suspended-primary-outdated force-secondary;',
    ...(isManaged ? ['# The cluster manager decides who is Primary.', 'auto-promote no;'] : []),
  ];
}

/** Extents of 4 MiB: DRBD's default. */
const USUAL_EXTENTS = 1237;

function activityLog({ size = Infinity, logBytes }: Cluster): string[] {
  if (logBytes !== undefined)
    return [
      '# Up to 256 GiB can be in use without waits for the activity log. A crash resyncs what was in use.',
      `al-extents ${extentsIn(logBytes)};`,
      '# The most that a resync covers in a second, equal blocks included.',
      'c-max-rate 1G;',
      '# It slows down to this while applications use the disk.',
      'c-min-rate 40M;',
    ];
  if (size <= USUAL_EXTENTS * 4 * 1024 ** 2) return [];
  return [
    '# Up to 25 GiB can be in use without waits for the activity log. A crash resyncs what was in use.',
    `al-extents ${extentsIn()};`,
  ];
}

function pings({ timeouts, manager }: Cluster): string[] {
  if (timeouts === undefined) return [];
  const { 'ping-int': interval, 'ping-timeout': patience } = pingOptions(timeouts, manager);
  return [
    '# A peer that has been silent for so many seconds is pinged.',
    `ping-int ${interval};`,
    "# It is lost if it does not answer in so many tenths of a second. See 'udrbd init --timeouts'.",
    `ping-timeout ${patience};`,
  ];
}

function netOptions(cluster: Cluster, waitsForPeer: boolean): string[] {
  const { nodes, secret = '', tls } = cluster;
  return [
    '# A write is complete when every connected disk has it.',
    'protocol C;',
    '# Peers prove that they know this secret. Keep the file private.',
    'cram-hmac-alg sha256;',
    `shared-secret "${secret}";`,
    "# For 'drbdadm verify', which compares the disks.",
    'verify-alg sha256;',
    ...(cluster.logBytes === undefined
      ? []
      : ['# A resync sends only blocks that differ: after a crash, few do.', 'csums-alg sha256;']),
    '# Connecting takes 0.1 seconds, not 0.5: I/O pauses that long when drbdd is restarted.',
    'socket-check-timeout 1;',
    ...pings(cluster),
    ...(waitsForPeer
      ? [
          '# After a boot the disk is not UpToDate until the peer is seen, unless that is known to be behind.',
          'fencing resource-only;',
        ]
      : []),
    ...(nodes.length < 3
      ? []
      : [
          '# A former Primary keeps trying to connect until it has stepped down.',
          'rr-conflict retry-connect;',
        ]),
    ...(tls === undefined
      ? []
      : [
          "# Each node has a certificate of its own there; 'udrbd join' installs it.",
          'tls yes;',
          `tls-keyring "${tls.authority}";`,
          `tls-certificate "${tls.certificate}";`,
          `tls-privkey "${tls.key}";`,
        ]),
  ];
}

function hostSection(node: ClusterNode): string[] {
  return section(`on "${node.name}"`, [
    `node-id ${node.id};`,
    `address ${net.isIPv6(node.address) ? 'ipv6 ' : ''}${endpoint(node)};`,
    ...(node.disk === undefined
      ? ['# A tiebreaker: it votes, and stores no data.', 'disk none;']
      : [`disk "${node.disk}";`]),
  ]);
}

const PEER_HANDLER = [
  '# A node that has lost its peer while it was UpToDate may go on without it. This switches no machine off.',
  `fence-peer "${PEER_IS_UNREACHABLE}";`,
];

export function resourceFile(cluster: Cluster, waitsForPeer = cluster.nodes.length < 3): string {
  const { name, nodes } = cluster;
  const body = [
    '# What you mount, on one node at a time: the Primary.',
    `device /dev/drbd${nodes[0]?.minor} minor ${nodes[0]?.minor};`,
    "# DRBD's own records lie at the end of each disk.",
    'meta-disk internal;',
    ...section('options', resourceOptions(cluster)),
    ...section('disk', [
      '# A disk that hangs for 60 seconds is detached, and I/O goes on with the others.',
      'disk-timeout 600;',
      ...activityLog(cluster),
    ]),
    ...section('net', netOptions(cluster, waitsForPeer)),
    ...section('handlers', waitsForPeer ? PEER_HANDLER : []),
    ...nodes.flatMap(hostSection),
    ...section('connection-mesh', [`hosts ${nodes.map((node) => `"${node.name}"`).join(' ')};`]),
  ];
  const lines = [
    `# Resource ${name}, written by 'udrbd init'. It is the same on every node; see drbd.conf(5).`,
    ...(nodes.length < 3 ? ['#', ...TWO_NODES.map((line) => `# ${line}`)] : []),
    ...(waitsForPeer ? [`# ${LONE_BOOT}`] : []),
    '#',
    "# For 'udrbd join':",
    ...noteLines(cluster),
    '',
    `resource "${name}" {`,
    ...indented(body),
    '}',
    '',
  ];
  return sealed(lines.join('\n'), cluster);
}
