/** The `# udrbd:` comments of a resource file, which other tools skip, and the checksum that shows later edits. */
import { createHash } from 'node:crypto';
import net from 'node:net';
import { notesIn } from '../config/file-of-init';
import { parseSize } from '../lab/size-text';
import { kindOfTarget } from '../status/notify/targets';
import { FILESYSTEMS, type JoinNotes, MANAGERS } from './cluster';
import { isLogSize } from './log-size';
import { SetupError } from '../command/setup-error';
import { isPlainRepository } from '../command/restic';

export function sizeText(bytes: number): string {
  const power = [4, 3, 2, 1].find((each) => bytes % 1024 ** each === 0) ?? 0;
  return `${bytes / 1024 ** power}${['', 'K', 'M', 'G', 'T'][power]}`;
}

export function noteLines(notes: JoinNotes): string[] {
  const { revision, size, thin, logBytes, mount, services, manager, scrub, backup, removed } = notes;
  const { filesystem, address, identity, notify } = notes;
  return [
    `revision ${revision}`,
    ...(size === undefined ? [] : [`size ${sizeText(size)}`]),
    ...(thin === true ? ['thin yes'] : []),
    ...(logBytes === undefined ? [] : [`activity-log ${sizeText(logBytes)}`]),
    ...(mount === undefined ? [] : [`mount ${mount}`]),
    ...(filesystem === undefined ? [] : [`filesystem ${filesystem}`]),
    ...(address === undefined ? [] : [`address ${address}`]),
    ...services.map((service) => `service ${service}`),
    ...(manager === undefined ? [] : [`manager ${manager}`]),
    ...(scrub === undefined ? [] : [`scrub ${scrub ? 'yes' : 'no'}`]),
    ...(backup === undefined ? [] : [`backup ${backup || 'no'}`]),
    ...(identity === undefined ? [] : [`identity ${identity}`]),
    ...(notify === undefined ? [] : [`notify ${notify}`]),
    ...removed.map(({ id, name }) => `removed ${id} ${name}`),
  ].map((note) => `# udrbd: ${note}`);
}

/** Words, punctuation and comments. */
export const tokensOf = (text: string): string[] =>
  text.match(/"(?:\\.|[^"\\])*"|#.*|[;{}]|[^\s"#;{}]+/g) ?? [];

export const shortHash = (value: unknown): string =>
  createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 12);

/** Of what a file means: other comments, blanks and line ends do not count. */
export function checksumOf(text: string): string {
  return shortHash([
    tokensOf(text).filter((token) => !token.startsWith('#')),
    notesIn(text).filter(([key]) => key !== 'checksum'),
  ]);
}

/** As `init` or `apply` has last written it. */
export const statedChecksum = (text: string): string | undefined =>
  notesIn(text).find(([key]) => key === 'checksum')?.[1];

/** False also for a file that `init` did not write. */
export const isEdited = (text: string): boolean =>
  notesIn(text).some(([key, value]) => key === 'checksum' && value !== checksumOf(text));

export const isFromInit = (text: string): boolean => statedChecksum(text) !== undefined;

/** A unit can name it as it is. */
export const PLAIN_FOLDER = /^\/[\p{L}\p{M}\p{N}_./+@-]+$/u;

/** `ADDRESS` or `ADDRESS/PREFIX`. */
export function isFloatingAddress(text: string): boolean {
  const [, address = '', prefix = 1] = /^([\da-f.:]+)(?:\/([1-9]\d*))?$/i.exec(text) ?? [];
  return net.isIP(address) !== 0 && Number(prefix) <= (net.isIPv6(address) ? 128 : 32);
}

const KEYS = [
  'revision',
  'size',
  'thin',
  'activity-log',
  'mount',
  'filesystem',
  'address',
  'service',
  'notify',
  'manager',
  'scrub',
  'backup',
  'identity',
  'removed',
  'checksum',
];

export function readNotes(text: string, file: string): JoinNotes {
  const notes = notesIn(text);
  const refuse = (key: string, value: string): never => {
    throw new SetupError(`${file}: cannot use '# udrbd: ${key} ${value}'; udrbd(8) lists these comments`);
  };
  const all = <T>(wanted: string, parse: (value: string) => T | undefined): T[] =>
    notes.filter(([key]) => key === wanted).map(([key, value]) => parse(value) ?? refuse(key, value));
  for (const [key, value] of notes) if (!KEYS.includes(key)) refuse(key, value);
  return {
    revision: all('revision', (value) => (/^\d+$/.test(value) ? Number(value) : undefined))[0] ?? 1,
    size: all('size', parseSize)[0],
    thin: all('thin', (value) => (/^(yes|no)$/.test(value) ? value === 'yes' : undefined))[0],
    logBytes: all('activity-log', (value) =>
      isLogSize(parseSize(value) ?? 0) ? parseSize(value) : undefined,
    )[0],
    mount: all('mount', (value) => (value.startsWith('/') ? value : undefined))[0],
    filesystem: all('filesystem', (value) => FILESYSTEMS.find((name) => name === value))[0],
    address: all('address', (value) => (isFloatingAddress(value) ? value : undefined))[0],
    notify: all('notify', (value) => kindOfTarget(value) && value)[0],
    services: all('service', (value) => (/^\w/.test(value) ? value : undefined)),
    manager: all('manager', (value) => MANAGERS.find((name) => name === value))[0],
    scrub: all('scrub', (value) => (/^(yes|no)$/.test(value) ? value === 'yes' : undefined))[0],
    backup: all('backup', (value) =>
      value === 'no' ? false : isPlainRepository(value) ? value : PLAIN_FOLDER.exec(value)?.[0],
    )[0],
    identity: all('identity', (value) => /^[\da-f]{16}$/.exec(value)?.[0])[0],
    removed: all('removed', (value) => {
      const [, id, name] = /^(\d+)\s+(\w\S*)$/.exec(value) ?? [];
      return name === undefined ? undefined : { id: Number(id), name };
    }),
  };
}
