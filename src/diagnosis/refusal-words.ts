/** Words for every reason that the engine records. The switches are exhaustive: a new reason does not compile without them. */
import { errorCodeText, StateCode, stateCodeText } from '../contract/codes';
import { type ConnectionRefusal, type DeviceRefusal } from '../contract/refusals';
import { durationText, exactSizeText } from './quantities';

export interface RefusalWords {
  /** For a list, if more can be said than "refused". */
  readonly title?: string;
  readonly words: string;
  /** What a person has to change before another attempt can succeed. */
  readonly first?: string;
}

const tooSmall = (
  whose: string,
  { available, needed }: { available: number; needed: number },
): RefusalWords => ({
  title: `disk of ${whose} too small`,
  words: `the disk of ${whose} is too small: it has room for ${exactSizeText(available)}, and the device's size is ${exactSizeText(needed)}`,
  first: `make the disk of ${whose} larger by at least ${exactSizeText(needed - available)} and 1 MiB for the meta-data, with the resource down there`,
});

export function connectionRefusalWords(refusal: ConnectionRefusal, host: string, peer: string): RefusalWords {
  const same = (what: string): string => `make ${what} the same in the configuration of ${host} and ${peer}`;
  switch (refusal.kind) {
    case 'cannot-listen':
      return {
        words: `${host} cannot use its own address: ${refusal.text}`,
        first: `give ${host} the configured address and free its port, or configure another one`,
      };
    case 'tls':
      return {
        words: `the hosts do not agree on encryption (${refusal.text})`,
        first: `give ${host} and ${peer} the same shared-secret; with the option tls, check the certificates and the clocks`,
      };
    case 'clear-text':
      return {
        title: `${peer} no longer encrypts`,
        words: `${peer} has encrypted with the shared-secret and now does not, so it has no shared-secret, runs a kernel module or udrbd 0.2, or is not ${peer}`,
        first: `give ${peer} the shared-secret again; or, if it is to run a kernel module or have no secret, run 'udrbd allow-clear-text ${refusal.resource} ${refusal.nodeId}' on ${host}`,
      };
    case 'protocol-version':
      return {
        words: `the hosts have no usable protocol version in common (${refusal.text})`,
        first: `upgrade the older one of ${host} and ${peer}`,
      };
    case 'drbd84':
      return { words: `the peer runs DRBD 8 (${refusal.text})`, first: refusal.remedy };
    case 'peer-node-id':
      return {
        words: `the node-id of the peer differs from the one configured here (${refusal.presented}, not ${refusal.configured})`,
        first: same('the node-ids'),
      };
    case 'own-node-id':
      return {
        words: `the peer has another node-id configured for this host (${refusal.expected}, not ${refusal.configured})`,
        first: same('the node-ids'),
      };
    case 'wrong-secret':
      return { words: 'the shared-secret is not the same on both hosts', first: same('shared-secret') };
    case 'authentication-setup':
      return {
        words: 'only one of the hosts has cram-hmac-alg, or their algorithms differ',
        first: same('cram-hmac-alg'),
      };
    case 'setting':
      return refusal.option === 'discard-my-data'
        ? { words: 'both hosts were connected with --discard-my-data' }
        : {
            words: `the option ${refusal.option} is not the same on both hosts`,
            first: same(refusal.option),
          };
    case 'no-bitmap-slot':
      return {
        title: `no bitmap slot for ${peer}`,
        words: `the meta-data of volume ${refusal.volume} have ${refusal.available} free bitmap slots, and new peers need ${refusal.needed}`,
        first: `free the slot of a removed host on ${host} (drbdsetup forget-peer), or give its meta-data a larger max-peers`,
      };
    case 'resync-handler':
      return {
        title: `${refusal.handler} handler failed`,
        words: `the ${refusal.handler} handler returned ${refusal.exitCode}, which forbids the resync`,
        first: `find out why the ${refusal.handler} handler on ${host} fails, and fix that`,
      };
    case 'client-has-disk':
      return {
        words: `${peer} has a disk for volume ${refusal.volume}, and is configured as diskless here`,
        first: same(`the disk of ${peer}`),
      };
    default:
      return dataRefusalWords(refusal, host, peer);
  }
}

type SetupKind =
  | 'cannot-listen'
  | 'tls'
  | 'clear-text'
  | 'protocol-version'
  | 'drbd84'
  | 'peer-node-id'
  | 'own-node-id'
  | 'wrong-secret'
  | 'authentication-setup'
  | 'setting'
  | 'no-bitmap-slot'
  | 'resync-handler'
  | 'client-has-disk';

/** The settings were agreed on. */
function dataRefusalWords(
  refusal: Exclude<ConnectionRefusal, { kind: SetupKind }>,
  host: string,
  peer: string,
): RefusalWords {
  switch (refusal.kind) {
    case 'peer-disk-too-small':
      return tooSmall(peer, refusal);
    case 'own-disk-too-small':
      return tooSmall(host, refusal);
    case 'split-brain':
      return {
        title: `split brain with ${peer}`,
        words: 'both hosts were written to while they were disconnected (split brain)',
      };
    case 'unrelated-data':
      return {
        title: `unrelated data on ${peer}`,
        words: 'their UUIDs have no common history (unrelated data)',
      };
    case 'primary-is-older':
      return {
        words: 'this host is Primary and would have to become sync target, because the peer has newer data',
      };
    case 'not-exposed-data':
      return {
        words: `this host has no UpToDate disk, and the disk of ${peer} does not hold the data generation that this host last used`,
      };
    case 'behind-lost-primary':
      return {
        words: `the last Primary is missing, and neither this host nor ${peer} has its latest writes`,
      };
    case 'disk-set-back':
      return {
        words: `the disk of this host is older than ${peer} has seen it, so it was restored from a snapshot or a copy; it waits for a disk that has all newer writes`,
      };
    case 'peer-lacks-writes':
      return {
        words: `${peer} may have lost writes in a restart or a disk failure, and this host has no UpToDate disk to resync them from`,
      };
    case 'two-primaries':
      return { words: 'that would connect two Primaries, and allow-two-primaries is not set' };
    case 'held-open':
      return {
        title: `a reader keeps ${peer} out`,
        words: `the device is open for reading on ${host}, which therefore accepts no Primary`,
      };
    case 'dry-run':
      return { words: 'the connection was only a test (connect --dry-run); the log has its result' };
    case 'peer-fault':
      return {
        title: `dropped ${peer}`,
        words: refusal.text.startsWith('Remote failed to')
          ? `${peer} answered pings, but did not complete a request in time, as when its disk hangs (${refusal.text})`
          : `${peer} sent something unacceptable (${refusal.text})`,
      };
    case 'congestion':
      return {
        words: `the link to ${peer} did not keep up with the writes, and on-congestion is disconnect`,
      };
    case 'state-refused':
      return {
        words: `the resulting state is not allowed (${stateCodeText(refusal.code) ?? refusal.code})`,
      };
    case 'refused-by-peer':
      return {
        title: `refused by ${peer}`,
        words: `${peer}, or a host connected to it, refused the connection and has logged the reason`,
      };
  }
}

/** The log names the kernel module's function. */
const META_DATA_PLACES = /^(drbd_md_|__al_|bm_)/;

export function deviceRefusalWords(refusal: DeviceRefusal): string {
  switch (refusal.kind) {
    case 'disk-error':
      return `The disk gave an I/O error${META_DATA_PLACES.test(refusal.place) ? ' in its meta-data' : ''}. See the kernel log for errors of the disk itself.`;
    case 'disk-full':
      return `A write failed because there was no space left (ENOSPC): the file system or thin pool that holds ${refusal.paths} ran full.`;
    case 'disk-timeout':
      return `The disk was given up, because it had not completed a request for ${durationText(refusal.milliseconds / 1000)}. It cannot be attached while that request still hangs.`;
    case 'meta-disk-too-small':
      return `'resize' stopped at ${exactSizeText(refusal.size)}, although the disk has ${exactSizeText(refusal.possible)}: the meta-disk has no room for a larger bitmap.`;
    case 'attach-refused': {
      const general = errorCodeText(refusal.code) ?? stateCodeText(refusal.code) ?? `error ${refusal.code}`;
      return `The disk could not be attached: ${(refusal.text || general).replaceAll('\n', ' ')}`;
    }
    case 'resize-limited': {
      const cause = refusal.absent
        ? 'A host with a disk was not connected, so its size is not known.'
        : "A peer's disk is not larger, or its meta-disk is too small.";
      return `'resize' left the size at ${exactSizeText(refusal.size)}, although the disk here has room for ${exactSizeText(refusal.possible)}. ${cause}`;
    }
  }
}

/** What a person has to do about a disk that has failed; undefined if it has not. */
export function diskRemedy(refusal: DeviceRefusal | undefined, host: string): string | undefined {
  switch (refusal?.kind) {
    case 'disk-error':
      return `repair the disk of ${host}, which has failed. If you replace it, keep the old one and ask again`;
    case 'disk-timeout':
      return `repair the disk of ${host}, which has stopped answering. If you replace it, keep the old one and ask again`;
    case 'disk-full':
      return `free space on the file system or thin pool that holds ${refusal.paths} on ${host}, or make it larger`;
    default:
      return undefined;
  }
}

/** The peers still take this host for a diskless one. */
export const attachRemedy = (refusal: DeviceRefusal | undefined, host: string): string | undefined =>
  refusal?.kind === 'attach-refused' && refusal.code === StateCode.RefusedByPeer
    ? `give the other hosts the configuration in which ${host} has a disk, and run 'drbdadm adjust' there`
    : undefined;
