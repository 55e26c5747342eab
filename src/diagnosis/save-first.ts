/** The backup that keeps what a step is about to overwrite. There is none of a disk that is not attached, or under a kernel module. */
import { type ConnectionSnapshot } from '../contract/snapshot';
import { DiskState } from '../contract/states';
import { udrbd } from './commands';
import { type Case, peerName, type Step } from './finding';

type Disks = readonly { readonly volume: number; readonly info: { readonly disk: DiskState } }[];
type Backups = NonNullable<Step['saveFirst']>;

function backupsOf(resource: string, host: string, disks: Disks): Backups {
  const backup = (name: string, of: Disks): Backups[number] => {
    const flags = of.some(({ info }) => info.disk === DiskState.Inconsistent)
      ? ['--inconsistent']
      : ['--as-is'];
    return { host, command: udrbd('backup', ...flags, name, `${name}-${host}.backup`.replaceAll('/', '-')) };
  };
  const readable = disks.filter(
    ({ info: { disk } }) => disk >= DiskState.Inconsistent && disk !== DiskState.DUnknown,
  );
  return disks.length > 0 && readable.length === disks.length
    ? [backup(resource, disks)]
    : readable.map((one) => backup(`${resource}/${one.volume}`, [one]));
}

const asField = (saveFirst: Backups): Pick<Step, 'saveFirst'> =>
  saveFirst.length === 0 ? {} : { saveFirst };

/** Of the disks of these hosts. */
export const saveHosts = (...subjects: readonly (Case | undefined)[]): Pick<Step, 'saveFirst'> =>
  asField(
    subjects.flatMap((subject) =>
      subject?.facts === undefined
        ? []
        : backupsOf(subject.resource.name, subject.host, subject.resource.devices),
    ),
  );

/** Of the disks of peers, and of the host itself if it is among `places`. */
export const saveNodes = (
  subject: Case,
  ...places: readonly (ConnectionSnapshot | 'here')[]
): Pick<Step, 'saveFirst'> =>
  asField(
    (subject.facts === undefined ? [] : places).flatMap((place) =>
      place === 'here'
        ? backupsOf(subject.resource.name, subject.host, subject.resource.devices)
        : backupsOf(subject.resource.name, peerName(place), place.peerDevices),
    ),
  );
