/** Who holds a device open: info texts of refused commands (engine.md 8.2). */
import { StateCode } from '../../contract/codes';
import { type DeviceOpener } from '../../contract/openers';
import { type OpenedBy } from '../model/io-state';
import { type Device, type Resource } from '../model/objects';

/** Only the newest nine openers and the oldest one are listed. */
const NAMED = 9;
const newestOpeners = ({ io }: Device) => io.openFiles.slice(-NAMED).reverse();

/** The openers of all devices, added to a refusal with `code`: openers prevent a demotion, and the loss of the last UpToDate data. */
export const openerTexts = ({ devices }: Resource, code: number): readonly string[] =>
  code === StateCode.DeviceInUse || code === StateCode.NoUpToDateDisk ? devices.flatMap(openersOf) : [];

export function openersOf(device: Device): string[] {
  const { minor, openCount, writable } = device;
  if (openCount === 0) return [];
  const head = `/dev/drbd${minor} open_cnt:${openCount}, writable:${Number(writable)}; list of openers follows`;
  const texts = newestOpeners(device).map((file) => openedText(minor, file));
  const [oldest, ...unnamed] = device.io.openFiles.slice(0, -NAMED);
  if (oldest !== undefined) texts.push((unnamed.length > 0 ? '[...]\n' : '') + openedText(minor, oldest));
  return [head, ...texts];
}
/** The openers for a log line: one, two, or the newest and the oldest. */
export function openersInShort(device: Device): string {
  const { openFiles } = device.io;
  const [oldest, newest] = [openFiles[0], openFiles.at(-1)];
  if (newest === undefined || oldest === undefined) return ` open_cnt:${device.openCount}`;
  const one = ({ identity, since }: OpenedBy): string =>
    `${identity.command}:${identity.pid}:${localTime(since, '_')}`;
  if (newest === oldest) return ` [${one(newest)}]`;
  return ` [${one(newest)}${openFiles.length > 2 ? ', ..., ' : ', '}${one(oldest)}]`;
}

/** The newest openers, as structured data. */
export function deviceOpeners(device: Device): readonly DeviceOpener[] {
  const where = { resource: device.resource.name, volume: device.vnr, minor: device.minor };
  return newestOpeners(device).map(({ identity: { command, pid }, writable, since }) => ({
    ...where,
    command,
    pid,
    writable,
    since,
  }));
}

const openedText = (minor: number, { identity, since }: OpenedBy): string =>
  `drbd${minor} opened by ${identity.command} (pid ${identity.pid}) at ${localTime(since, ' ')}`;

/** `2026-01-31 23:59:59.123` */
function localTime(milliseconds: number, separator: string): string {
  const at = new Date(milliseconds);
  const two = (value: number): string => String(value).padStart(2, '0');
  const day = `${at.getFullYear()}-${two(at.getMonth() + 1)}-${two(at.getDate())}`;
  const time = `${two(at.getHours())}:${two(at.getMinutes())}:${two(at.getSeconds())}`;
  return `${day}${separator}${time}.${String(at.getMilliseconds()).padStart(3, '0')}`;
}
