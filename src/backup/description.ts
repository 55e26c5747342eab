/** What a backup says of itself, as JSON: beside an image, in its folder, or in its archive. */
import fs from 'node:fs';
import { errorCode, errorText } from '../program/system-error';
import { SetupError } from '../command/setup-error';
import { CHECKSUM_FORM } from './checksum';
import { type Contents } from './contents';
import { isDamage } from './flaws';

export const FORMAT = { format: 'udrbd-backup', version: 1 } as const;
/** In a folder or an archive. */
export const DESCRIPTION_NAME = 'backup.json';
/** Bytes. */
export const LONGEST_DESCRIPTION = 16 << 20;

export interface VolumeDescription {
  readonly volume: number;
  /** Bytes. */
  readonly size: number;
  readonly sectorSize: number;
  readonly role: string;
  readonly disk: string;
  readonly currentUuid: string;
  readonly contents: Contents;
  /** Sentences on what was known to be wrong with the disk. */
  readonly warnings: readonly string[];
  /** Of the whole image. Only the description at the beginning of an archive has none. */
  readonly checksum?: string | undefined;
  /** In a chain. `fileBytes`: the length of its qcow2 file. */
  readonly link?: { readonly isFull: boolean; readonly checkpoint: string; readonly fileBytes: number };
}

export interface Description {
  readonly resource: string;
  readonly host: string;
  /** Of its moment, in ISO 8601. */
  readonly time: string;
  readonly volumes: readonly VolumeDescription[];
  /** The resource in drbd.conf's form, without secrets. */
  readonly configuration: string;
  /** Its file of `udrbd init`, without secrets, for `udrbd recover`. */
  readonly resourceFile?: string | undefined;
}

export const descriptionText = (description: Description): string =>
  `${JSON.stringify({ ...FORMAT, ...description }, undefined, 2)}\n`;

/** What was known to be wrong with the data that the image `name` was taken of. */
export const damageIn = (volume: VolumeDescription | undefined, name: string): readonly string[] =>
  (volume?.warnings ?? [])
    .filter(isDamage)
    .map((warning) => `${name} was taken of damaged data: ${warning.replace(/\.$/, '')}`);

export const originOf = ({ resource, host, time }: Description): string =>
  `${resource} on ${host} at ${time.replace(/T(.{8}).*/, ' $1 UTC')}`;

type Fields = Readonly<Record<string, unknown>>;
const fieldsOf = (value: unknown): Fields => (typeof value === 'object' ? { ...value } : {});
const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && Number(value) >= 0;
const isText = (value: unknown): value is string => typeof value === 'string';

function isVolume(value: unknown, needsChecksum: boolean): boolean {
  const { volume, size, sectorSize, contents, warnings, checksum, link } = fieldsOf(value);
  const { checkpoint, fileBytes } = fieldsOf(link);
  return (
    [volume, size, sectorSize].every(isCount) &&
    isText(fieldsOf(contents).text) &&
    Array.isArray(warnings) &&
    warnings.every(isText) &&
    (!needsChecksum || (isText(checksum) && CHECKSUM_FORM.test(checksum))) &&
    (link === undefined || (isText(checkpoint) && isCount(fileBytes)))
  );
}

/** Undefined unless it is JSON. */
function parsed(bytes: Uint8Array): unknown {
  const encoding = bytes[0] === 0xff ? 'utf-16le' : bytes[0] === 0xfe ? 'utf-16be' : 'utf-8';
  try {
    return JSON.parse(new TextDecoder(encoding).decode(bytes));
  } catch {
    return undefined;
  }
}

/** `name`: for messages. */
export function parseDescription(bytes: Uint8Array, name: string, needsChecksums = true): Description {
  const fields = fieldsOf(parsed(bytes));
  const { format, version, resource, host, time, volumes } = fields;
  if (format === FORMAT.format && Number(version) > FORMAT.version)
    throw new SetupError(`${name} is of a later release of udrbd. Use that one`);
  const hasVolumes =
    Array.isArray(volumes) && volumes.length > 0 && volumes.every((one) => isVolume(one, needsChecksums));
  if (format !== FORMAT.format || ![resource, host, time].every(isText) || !hasVolumes)
    throw new SetupError(`${name} is damaged, or does not describe a backup`);
  return fields as unknown as Description;
}

function bytesOf(file: string): Uint8Array | undefined {
  try {
    return fs.statSync(file).size <= LONGEST_DESCRIPTION ? fs.readFileSync(file) : Buffer.alloc(0);
  } catch (error) {
    if (['ENOENT', 'ENAMETOOLONG'].includes(errorCode(error))) return undefined;
    throw new SetupError(`cannot read ${file}: ${errorText(error)}`);
  }
}

/** Undefined if there is no such file. */
export function readDescription(file: string): Description | undefined {
  const bytes = bytesOf(file);
  return bytes && parseDescription(bytes, file);
}

/** Whole JSON with neither of the fields that only a description has: no damage does that. */
export function isOfAnotherProgram(file: string): boolean {
  const value = parsed(bytesOf(file) ?? Buffer.alloc(0));
  return value !== undefined && !/"(udrbd-backup"|crc32-sum:)/.test(JSON.stringify(value));
}

export function writeDescription(file: string, description: Description): void {
  fs.writeFileSync(file, descriptionText(description), { mode: 0o600, flush: true });
}

/** `checksums`: in the order of the volumes. */
export const withChecksums = (description: Description, checksums: readonly string[]): Description => ({
  ...description,
  volumes: description.volumes.map((volume, index) => ({ ...volume, checksum: checksums[index] })),
});

/** Its data were current, and not known to be damaged. */
export const isSound = ({ volumes }: Description): boolean =>
  volumes.every(({ warnings }) => warnings.length === 0);
