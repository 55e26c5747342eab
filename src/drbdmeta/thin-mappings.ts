/** The parts of a dm-thin volume that its pool has allocated, from `thin_dump`. Everything else reads as zeros. */
import fs from 'node:fs';
import { INDEX_INTERNAL } from '../metadata/layout';
import { runNow } from '../program/run-to-end';
import { errorText } from '../program/system-error';
import { majorOf, minorOf } from './block-store';
import { openNameless } from './segment-store';
import { refuse, type Tool } from './tool';

export interface ByteRange {
  readonly start: number;
  end: number;
}

/** Its message says why the mappings are not known. */
class NoMappings extends Error {}

/** Undefined: the meta-data are external, and no --data-device was given. */
export const dataDeviceOf = ({ options, index, deviceName }: Tool): string | undefined =>
  options.dataDevice ?? (index === INDEX_INTERNAL ? deviceName : undefined);

/** Ascending. Undefined: the data are not on a thin volume, or its pool could not be asked. */
export function thinMappings(tool: Tool): readonly ByteRange[] | undefined {
  const { options, io } = tool;
  const { dataDevice, thinDump } = options;
  const mustWork = <Result>(name: string, work: () => Result): Result => {
    try {
      return work();
    } catch (error) {
      return refuse(
        20,
        error instanceof NoMappings ? `${error.message}\n` : `${name}: ${errorText(error)}\n`,
      );
    }
  };
  if (dataDevice !== undefined) mustWork(`--data-device ${dataDevice}`, () => fs.accessSync(dataDevice));
  if (thinDump !== undefined) return mustWork(thinDump, () => readAndClose(fs.openSync(thinDump, 'r')));
  const device = dataDeviceOf(tool);
  const status = device === undefined ? undefined : fs.statSync(device, { throwIfNoEntry: false });
  if (status?.isBlockDevice() !== true) return undefined;
  try {
    return askPool(`${majorOf(status.rdev)}:${minorOf(status.rdev)}`, io.env);
  } catch (error) {
    if (!(error instanceof NoMappings)) throw error;
    io.stderr(`${error.message}\nTaking the zero extents from the day0 bitmap\n`);
    return undefined;
  }
}

/** Of a device `MAJOR:MINOR`; undefined if it is not the device mapper's. */
function mapperName(numbers: string): string | undefined {
  const file = `/sys/dev/block/${numbers}/dm/name`;
  return fs.existsSync(file) ? fs.readFileSync(file, 'utf8').trim() : undefined;
}

/** The words of the first line of its table, from the target's type on. */
function targetOf(name: string, env: NodeJS.ProcessEnv): readonly string[] {
  const { exitCode, stdout, stderr, error } = runNow(['dmsetup', 'table', '--', name], { env });
  if (error !== undefined) throw new NoMappings('Cannot run dmsetup: is device-mapper installed?');
  if (exitCode !== 0) throw new NoMappings(`dmsetup table ${name} failed: ${stderr.trim()}`);
  return (stdout.split('\n')[0] ?? '').trim().split(/\s+/).slice(2);
}

/** A pool has one snapshot of its metadata. The shell releases it even if drbdmeta is interrupted; thin_send takes the same lock. */
const LOCK = '/var/run/thin-send-recv.lock';
const DUMP_SNAPSHOT = `trap '' INT TERM HUP PIPE
dmsetup message "$1" 0 reserve_metadata_snap >&2 || {
  echo "If nothing else uses the pool's metadata snapshot, free it: dmsetup message $1 0 release_metadata_snap" >&2
  exit 1
}
thin_dump -m --dev-id "$2" "$3"
status=$?
dmsetup message "$1" 0 release_metadata_snap >&2
exit $status`;

function askPool(numbers: string, env: NodeJS.ProcessEnv): ByteRange[] | undefined {
  const name = mapperName(numbers);
  const [type, poolNumbers = '', id = '', origin] = name === undefined ? [] : targetOf(name, env);
  if (type !== 'thin') return undefined;
  if (origin !== undefined) throw new NoMappings('The thin volume has an external origin');
  const pool = mapperName(poolNumbers) ?? '';
  const [, metaNumbers = ''] = targetOf(pool, env);
  const meta = [`/dev/block/${metaNumbers}`, `/dev/mapper/${mapperName(metaNumbers)}`].find(fs.existsSync);
  if (meta === undefined)
    throw new NoMappings(`No device node for the metadata device ${metaNumbers} of ${pool}`);
  const fd = openNameless();
  const { exitCode, stderr, error } = runNow(
    ['flock', LOCK, 'sh', '-c', DUMP_SNAPSHOT, 'sh', pool, id, meta],
    {
      env,
      stdio: ['ignore', fd, 'pipe'],
    },
  );
  if (exitCode === 0) return readAndClose(fd);
  fs.closeSync(fd);
  throw new NoMappings(`thin_dump of ${pool} failed: ${error?.message ?? stderr.trim()}`);
}

function* linesOf(fd: number): Generator<string, undefined> {
  const buffer = Buffer.alloc(1 << 20);
  let rest = '';
  for (let at = 0, count; (count = fs.readSync(fd, buffer, 0, buffer.length, at)) > 0; at += count) {
    const lines = (rest + buffer.toString('latin1', 0, count)).split('\n');
    rest = (lines.pop() ?? '').slice(0, 4096);
    yield* lines;
  }
  yield rest;
}

function readAndClose(fd: number): ByteRange[] {
  try {
    return parseMappings(linesOf(fd));
  } finally {
    fs.closeSync(fd);
  }
}

/** NaN if the line lacks it. */
const attribute = (line: string, name: string): number => parseInt(line.split(` ${name}="`)[1] ?? '');

/** Nothing unknown is skipped, and the end has to be there: what was missed would count as zeros. */
function parseMappings(lines: Generator<string, undefined>): ByteRange[] {
  const unexpected = (line: string): NoMappings => new NoMappings(`Unexpected thin_dump output: ${line}`);
  const [head = '', device = ''] = [lines.next().value, lines.next().value];
  const blockBytes = attribute(head, 'data_block_size') * 512;
  if (!head.includes('<superblock ') || !(blockBytes > 0)) throw unexpected(head);
  if (attribute(head, 'flags') & 1) throw new NoMappings('The metadata of the thin pool needs a check');
  if (!device.includes('<device ')) throw unexpected(device);
  const ranges: ByteRange[] = [];
  for (const line of lines) {
    if (line.includes('</device>')) return ranges;
    const isRange = line.includes('<range_mapping ');
    if (!isRange && !line.includes('<single_mapping ')) throw unexpected(line);
    const start = attribute(line, isRange ? 'origin_begin' : 'origin_block') * blockBytes;
    const end = start + (isRange ? attribute(line, 'length') : 1) * blockBytes;
    const last = ranges.at(-1);
    if (!(start >= (last?.end ?? 0) && end >= start)) throw unexpected(line);
    if (last?.end === start) last.end = end;
    else ranges.push({ start, end });
  }
  throw unexpected('it ends before </device>');
}
