/**
 * Converts between the options of requests and snapshots (drbdsetup's names; absent = not given) and the engine's effective ones. The
 * effective options are `given` over `base`: the present options or, without them, the defaults.
 */
import {
  deviceDefaults,
  diskDefaults,
  netDefaults,
  peerDeviceDefaults,
  resourceDefaults,
  type DeviceOptions as GivenDeviceOptions,
  type DiskOptions as GivenDiskOptions,
  type NetOptions as GivenNetOptions,
  type PeerDeviceOptions as GivenPeerDeviceOptions,
  type ResourceOptions as GivenResourceOptions,
} from '../options/option-values';
import {
  effectiveDeviceOptions,
  effectiveDiskOptions,
  effectiveNetOptions,
  effectivePeerDeviceOptions,
  type DeviceOptions,
  type DiskOptions,
  type NetOptions,
  type PeerDeviceOptions,
  type ResourceOptions,
} from './options';

export function resourceOptions(given: GivenResourceOptions, base?: ResourceOptions): ResourceOptions {
  const all = { ...resourceDefaults, ...(base && givenResourceOptions(base)), ...given };
  return {
    cpuMask: all['cpu-mask'],
    onNoDataAccessible: all['on-no-data-accessible'],
    autoPromote: all['auto-promote'],
    peerAckWindow: all['peer-ack-window'],
    peerAckDelay: all['peer-ack-delay'],
    twopcTimeout: all['twopc-timeout'],
    twopcRetryTimeout: all['twopc-retry-timeout'],
    autoPromoteTimeout: all['auto-promote-timeout'],
    maxIoDepth: all['max-io-depth'],
    quorum: all.quorum,
    onNoQuorum: all['on-no-quorum'],
    quorumMinimumRedundancy: all['quorum-minimum-redundancy'],
    onSuspendedPrimaryOutdated: all['on-suspended-primary-outdated'],
    drbd8ApiCompatibility: all['drbd8-api-compatibility'],
  };
}
export function givenResourceOptions(options: ResourceOptions): GivenResourceOptions {
  if (options.configured !== undefined) return givenResourceOptions(options.configured);
  return {
    'cpu-mask': options.cpuMask,
    'on-no-data-accessible': options.onNoDataAccessible,
    'auto-promote': options.autoPromote,
    'peer-ack-window': options.peerAckWindow,
    'peer-ack-delay': options.peerAckDelay,
    'twopc-timeout': options.twopcTimeout,
    'twopc-retry-timeout': options.twopcRetryTimeout,
    'auto-promote-timeout': options.autoPromoteTimeout,
    'max-io-depth': options.maxIoDepth,
    quorum: options.quorum,
    'on-no-quorum': options.onNoQuorum,
    'quorum-minimum-redundancy': options.quorumMinimumRedundancy,
    'on-suspended-primary-outdated': options.onSuspendedPrimaryOutdated,
    'drbd8-api-compatibility': options.drbd8ApiCompatibility,
  };
}

export const netOptions = (given: GivenNetOptions, base?: NetOptions): NetOptions =>
  effectiveNetOptions({ ...netDefaults, ...(base && givenNetOptions(base)), ...given });
export function givenNetOptions(options: NetOptions): GivenNetOptions {
  return {
    transport: options.transport,
    'load-balance-paths': options.loadBalancePaths,
    protocol: options.protocol,
    timeout: options.timeout,
    'max-epoch-size': options.maxEpochSize,
    'connect-int': options.connectInt,
    'ping-int': options.pingInt,
    'sndbuf-size': options.sndbufSize,
    'rcvbuf-size': options.rcvbufSize,
    'ko-count': options.koCount,
    'allow-two-primaries': options.allowTwoPrimaries,
    'cram-hmac-alg': options.cramHmacAlg,
    'shared-secret': options.sharedSecret,
    'after-sb-0pri': options.afterSb0pri,
    'after-sb-1pri': options.afterSb1pri,
    'after-sb-2pri': options.afterSb2pri,
    'always-asbp': options.alwaysAsbp,
    'rr-conflict': options.rrConflict,
    'ping-timeout': options.pingTimeout,
    'data-integrity-alg': options.dataIntegrityAlg,
    'tcp-cork': options.tcpCork,
    'on-congestion': options.onCongestion,
    'congestion-fill': options.congestionFill,
    'congestion-extents': options.congestionExtents,
    'csums-alg': options.csumsAlg,
    'csums-after-crash-only': options.csumsAfterCrashOnly,
    'verify-alg': options.verifyAlg,
    'use-rle': options.useRle,
    'socket-check-timeout': options.socketCheckTimeout,
    fencing: options.fencing,
    'max-buffers': options.maxBuffers,
    'allow-remote-read': options.allowRemoteRead,
    tls: options.tls,
    'tls-keyring': options.tlsKeyring,
    'tls-certificate': options.tlsCertificate,
    'tls-privkey': options.tlsPrivkey,
  };
}

export const diskOptions = (given: GivenDiskOptions, base?: DiskOptions): DiskOptions =>
  effectiveDiskOptions({ ...diskDefaults, ...(base && givenDiskOptions(base)), ...given });
export function givenDiskOptions(options: DiskOptions): GivenDiskOptions {
  return {
    size: options.size,
    'on-io-error': options.onIoError,
    'disk-barrier': options.diskBarrier,
    'disk-flushes': options.diskFlushes,
    'disk-drain': options.diskDrain,
    'md-flushes': options.mdFlushes,
    'resync-after': options.resyncAfter,
    'al-extents': options.alExtents,
    'al-updates': options.alUpdates,
    'discard-zeroes-if-aligned': options.discardZeroesIfAligned,
    'disable-write-same': options.disableWriteSame,
    'disk-timeout': options.diskTimeout,
    'read-balancing': options.readBalancing,
    'rs-discard-granularity': options.rsDiscardGranularity,
    bitmap: options.bitmap,
  };
}

export const deviceOptions = (given: GivenDeviceOptions, base?: DeviceOptions): DeviceOptions =>
  effectiveDeviceOptions({ ...deviceDefaults, ...(base && givenDeviceOptions(base)), ...given });
export function givenDeviceOptions(options: DeviceOptions): GivenDeviceOptions {
  return {
    'max-bio-size': options.maxBioSize,
    diskless: options.intentionalDiskless,
    'block-size': options.blockSize,
    'discard-granularity': options.discardGranularity,
  };
}

export const peerDeviceOptions = (
  given: GivenPeerDeviceOptions,
  base?: PeerDeviceOptions,
): PeerDeviceOptions =>
  effectivePeerDeviceOptions({ ...peerDeviceDefaults, ...(base && givenPeerDeviceOptions(base)), ...given });
export function givenPeerDeviceOptions(options: PeerDeviceOptions): GivenPeerDeviceOptions {
  return {
    'resync-rate': options.resyncRate,
    'c-plan-ahead': options.cPlanAhead,
    'c-delay-target': options.cDelayTarget,
    'c-fill-target': options.cFillTarget,
    'c-max-rate': options.cMaxRate,
    'c-min-rate': options.cMinRate,
    bitmap: options.bitmap,
    'resync-without-replication': options.resyncWithoutReplication,
    'peer-tiebreaker': options.peerTiebreaker,
  };
}
