/**
 * Effective options of the objects of one resource: every field has a value. Units are those of grammar/options.json
 * (time: 0.1 s unless the name says otherwise; sizes: sectors). Built from the values of a request by
 * `apply-options.ts`, where the catalogue supplies the defaults.
 */
import {
  type DeviceOptions as GivenDeviceOptions,
  type DiskOptions as GivenDiskOptions,
  type NetOptions as GivenNetOptions,
  type PeerDeviceOptions as GivenPeerDeviceOptions,
} from '../options/option-values';
import { type QuorumSetting } from '../options/quorum-setting';

export interface ResourceOptions {
  readonly cpuMask: string;
  readonly onNoDataAccessible: 'io-error' | 'suspend-io';
  readonly autoPromote: boolean;
  /** Sectors. */
  readonly peerAckWindow: number;
  /** Milliseconds. */
  readonly peerAckDelay: number;
  readonly twopcTimeout: number;
  readonly twopcRetryTimeout: number;
  readonly autoPromoteTimeout: number;
  readonly maxIoDepth: number;
  readonly quorum: QuorumSetting;
  readonly onNoQuorum: 'io-error' | 'suspend-io';
  readonly quorumMinimumRedundancy: QuorumSetting;
  readonly onSuspendedPrimaryOutdated: 'disconnect' | 'force-secondary';
  readonly drbd8ApiCompatibility: boolean;
  /** The configured options, while these replace them temporarily (restart/await-peer.ts). */
  readonly configured?: ResourceOptions;
}

export const effectiveNetOptions = (all: Required<GivenNetOptions>) => ({
  transport: all.transport,
  loadBalancePaths: all['load-balance-paths'],
  protocol: all.protocol,
  timeout: all.timeout,
  maxEpochSize: all['max-epoch-size'],
  /** Seconds. */
  connectInt: all['connect-int'],
  /** Seconds. */
  pingInt: all['ping-int'],
  sndbufSize: all['sndbuf-size'],
  rcvbufSize: all['rcvbuf-size'],
  koCount: all['ko-count'],
  allowTwoPrimaries: all['allow-two-primaries'],
  cramHmacAlg: all['cram-hmac-alg'],
  sharedSecret: all['shared-secret'],
  afterSb0pri: all['after-sb-0pri'],
  afterSb1pri: all['after-sb-1pri'],
  afterSb2pri: all['after-sb-2pri'],
  alwaysAsbp: all['always-asbp'],
  rrConflict: all['rr-conflict'],
  pingTimeout: all['ping-timeout'],
  dataIntegrityAlg: all['data-integrity-alg'],
  tcpCork: all['tcp-cork'],
  onCongestion: all['on-congestion'],
  /** Sectors. */
  congestionFill: all['congestion-fill'],
  congestionExtents: all['congestion-extents'],
  csumsAlg: all['csums-alg'],
  csumsAfterCrashOnly: all['csums-after-crash-only'],
  verifyAlg: all['verify-alg'],
  useRle: all['use-rle'],
  socketCheckTimeout: all['socket-check-timeout'],
  fencing: all.fencing,
  /** Pages of 4 KiB. */
  maxBuffers: all['max-buffers'],
  allowRemoteRead: all['allow-remote-read'],
  tls: all.tls,
  /** Names of PEM files: trusted authorities, own certificate, its key. */
  tlsKeyring: all['tls-keyring'],
  tlsCertificate: all['tls-certificate'],
  tlsPrivkey: all['tls-privkey'],
});

export type NetOptions = Readonly<ReturnType<typeof effectiveNetOptions>>;
export type AfterSplitBrain0 = NetOptions['afterSb0pri'];
export type AfterSplitBrain1 = NetOptions['afterSb1pri'];
export type AfterSplitBrain2 = NetOptions['afterSb2pri'];

export const effectiveDiskOptions = (all: Required<GivenDiskOptions>) => ({
  /** Sectors; 0 = whole device. */
  size: all.size,
  onIoError: all['on-io-error'],
  diskBarrier: all['disk-barrier'],
  diskFlushes: all['disk-flushes'],
  diskDrain: all['disk-drain'],
  mdFlushes: all['md-flushes'],
  /** Minor, -1 = none. */
  resyncAfter: all['resync-after'],
  alExtents: all['al-extents'],
  alUpdates: all['al-updates'],
  discardZeroesIfAligned: all['discard-zeroes-if-aligned'],
  disableWriteSame: all['disable-write-same'],
  diskTimeout: all['disk-timeout'],
  readBalancing: all['read-balancing'],
  /** Bytes. */
  rsDiscardGranularity: all['rs-discard-granularity'],
  bitmap: all.bitmap,
});

export type DiskOptions = Readonly<ReturnType<typeof effectiveDiskOptions>>;

export const effectiveDeviceOptions = (all: Required<GivenDeviceOptions>) => ({
  /** Bytes. */
  maxBioSize: all['max-bio-size'],
  intentionalDiskless: all.diskless,
  /** Bytes: 512, 1024, 2048, 4096. */
  blockSize: all['block-size'],
  discardGranularity: all['discard-granularity'],
});

export type DeviceOptions = Readonly<ReturnType<typeof effectiveDeviceOptions>>;

export const effectivePeerDeviceOptions = (all: Required<GivenPeerDeviceOptions>) => ({
  /** KiB/s. */
  resyncRate: all['resync-rate'],
  cPlanAhead: all['c-plan-ahead'],
  cDelayTarget: all['c-delay-target'],
  /** Sectors. */
  cFillTarget: all['c-fill-target'],
  /** KiB/s. */
  cMaxRate: all['c-max-rate'],
  /** KiB/s. */
  cMinRate: all['c-min-rate'],
  bitmap: all.bitmap,
  resyncWithoutReplication: all['resync-without-replication'],
  peerTiebreaker: all['peer-tiebreaker'],
});

export type PeerDeviceOptions = Readonly<ReturnType<typeof effectivePeerDeviceOptions>>;
