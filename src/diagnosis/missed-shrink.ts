/** A node that was away while `resize --size` or the option `size` shrank the device. DRBD's log blames a disk that is too small. */
import { type ConnectionRefusal } from '../contract/refusals';
import { type ConnectionSnapshot, type DeviceSnapshot } from '../contract/snapshot';
import { drbdadm } from './commands';
import { askCluster, type Case, type Finding, ofVolume, peerName, type Step, volumeName } from './finding';
import { CONNECTED, happened, isLater, lastLine } from './history';
import { exactSizeText } from './quantities';
import { connectionRefusal } from './refusals';
import { saveNodes } from './save-first';

/** Sizes in sectors. */
interface Shrink {
  readonly volume: number;
  readonly from: number;
  readonly to: number;
}

type PlacedStep = Step & { readonly where: string };

/** The option `size` as it runs; 0: none. A node takes over its peer's in the handshake, even if it then refuses the peer. */
export const sizeLimitOf = (device: DeviceSnapshot | undefined): number => device?.disk?.options.size ?? 0;

export const deviceOf = ({ resource }: Case, volume: number): DeviceSnapshot | undefined =>
  resource.devices.find((one) => one.volume === volume);

const sizeValue = (sectors: number): string => (sectors % 2 === 0 ? `${sectors / 2}K` : `${sectors}s`);

export const shrinkWords = (subject: Case, { volume, from, to }: Shrink, peer: string): string =>
  `the device${ofVolume(subject, volume)} was shrunk to ${exactSizeText(to)} on ${peer}, by 'resize --size' or the option size, ` +
  `while ${subject.host} was away, and still has ${exactSizeText(from)} on ${subject.host}`;

/** A plain `adjust` would resize to what is configured: that undoes a `resize --size`, and is refused once a resync runs. */
const reconnect = ({ resource }: Case, hosts: readonly string[]): readonly PlacedStep[] =>
  hosts.map((where) => ({
    where,
    command: drbdadm('adjust', '--skip-disk', resource.name),
    effect: 'connects again, and keeps the size',
  }));

/** `subject` has missed the shrink. */
export const followSteps = (
  subject: Case,
  shrink: Shrink,
  hosts: readonly string[],
): readonly PlacedStep[] => [
  {
    where: subject.host,
    command: drbdadm('resize', `--size=${sizeValue(shrink.to)}`, volumeName(subject, shrink)),
    effect: `follows the shrink. Set 'size ${sizeValue(shrink.to)};' in the disk section on all hosts, or the next 'adjust' grows the device again`,
    loses: `the data on ${subject.host} beyond ${exactSizeText(shrink.to)}`,
    ...saveNodes(subject, 'here'),
  },
  ...reconnect(subject, hosts),
];

/** With `--size`, because the disk of `peer` may be larger than that of `subject`, which also has to drop the limit that it took over. */
export const undoSteps = (
  subject: Case,
  shrink: Shrink,
  peer: string,
  others: readonly string[],
): readonly PlacedStep[] => [
  {
    where: peer,
    first: 'remove the option size from the configuration of all hosts, if it is there',
    command: drbdadm(
      'resize',
      '--assume-peer-has-space',
      `--size=${sizeValue(shrink.from)}`,
      volumeName(subject, shrink),
    ),
    effect: 'undoes the shrink; loses nothing. It is refused if the disk there was made smaller, too',
  },
  {
    where: subject.host,
    command: drbdadm('adjust', subject.resource.name),
    effect: 'drops the size limit and connects again',
  },
  ...reconnect(subject, others),
];

/** A disk that is really too small has less room than the limit. */
export function missedShrink(subject: Case, refusal: ConnectionRefusal | undefined): Shrink | undefined {
  if (refusal?.kind !== 'peer-disk-too-small') return undefined;
  const { volume, available, needed } = refusal;
  return sizeLimitOf(deviceOf(subject, volume)) === available
    ? { volume, from: needed, to: available }
    : undefined;
}

/** The device whose limit the peer has taken over and exceeds, which the log here calls bogus sizes, unless the peer has refused first. */
function shrunkWithout(subject: Case, connection: ConnectionSnapshot): DeviceSnapshot | undefined {
  const { events, resource } = subject;
  const kind = connectionRefusal(subject, connection)?.kind;
  if (kind !== 'peer-fault' && kind !== 'refused-by-peer') return undefined;
  const peer = connection.name;
  const connected = lastLine(events, CONNECTED, { peer });
  return resource.devices.find(
    (device) =>
      sizeLimitOf(device) > 0 &&
      isLater(events, lastLine(events, happened('bogus-sizes'), { peer, volume: device.volume }), connected),
  );
}

/** What replaces the usual account of this refusal, on either side. */
export function shrinkAccount(
  subject: Case,
  connection: ConnectionSnapshot,
): (Pick<Finding, 'title' | 'steps'> & { readonly words: string }) | undefined {
  const peer = peerName(connection);
  const shrink = missedShrink(subject, connectionRefusal(subject, connection));
  if (shrink !== undefined) {
    const choice = (steps: readonly PlacedStep[], purpose: string): readonly Step[] =>
      steps.map((step) => ({ ...step, where: `${step.where}, ${purpose}` }));
    return {
      title: `missed a shrink on ${peer}`,
      words: shrinkWords(subject, shrink, peer),
      steps: [
        ...choice(followSteps(subject, shrink, ['every host']), 'to follow the shrink'),
        ...choice(undoSteps(subject, shrink, peer, ['every other host']), 'to undo it instead'),
      ],
    };
  }
  const device = shrunkWithout(subject, connection);
  return (
    device && {
      title: `${peer} missed a shrink`,
      words: `the device${ofVolume(subject, device.volume)} was shrunk to ${exactSizeText(sizeLimitOf(device))}, by 'resize --size' or the option size, while ${peer} was away, and is still larger there`,
      steps: [
        {
          ...askCluster(subject),
          effect: `prints the commands that undo the shrink, or with --keep ${subject.host} those that make ${peer} follow it; changes nothing`,
        },
      ],
    }
  );
}
