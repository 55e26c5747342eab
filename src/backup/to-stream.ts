/** A backup as one stream of bytes: on standard output, or on the standard input of a program. */
import fs from 'node:fs';
import net from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { exitOf } from '../program/run-to-end';
import { errorCode, errorText } from '../program/system-error';
import { isTerminal } from '../program/terminal';
import { openPipe } from '../system/descriptors';
import { SetupError } from '../command/setup-error';
import { ARCHIVE_END, archiveHeader, archiveMember, OPENING_NAME } from './archive';
import { type Description, DESCRIPTION_NAME, descriptionText, withChecksums } from './description';
import { type Destination } from './destination';
import { type SpaceWatch, spaceWatch, whileDisksHaveRoom } from './disk-reserve';
import { Guardian } from './guardian';
import { type Moment } from './moment';
import { type Range } from './nbd-pipeline';
import { PIECE, piecesOf, ZEROS } from './pieces';
import { type ImageSink, readImage, readSummed } from './read-image';
import { imageName, SECTOR, type Subject } from '../command/subject';
import { startPrivately } from './private-program';
import { say } from '../program/write-line';

/**
 * The first byte goes alone, and whole sectors follow. So the length of the stream is a multiple of SECTOR only when the
 * last bytes have come, which is when the backup is whole.
 */
class ImageStream implements ImageSink {
  hasBegun = false;
  private readonly buffer = Buffer.alloc(SECTOR + PIECE);
  /** Bytes at the beginning of the buffer that are not written yet. */
  private kept = 0;
  private last = Promise.resolve();
  /** Of an archive. It is written when the daemon has confirmed the images. */
  private ending = Buffer.alloc(0);

  constructor(private readonly output: (bytes: Uint8Array) => Promise<void>) {}

  async copy(subject: Subject, moment: Moment, isArchive: boolean): Promise<void> {
    if (!isArchive) {
      for (const image of moment.images) await readImage(subject, moment, image, this);
      return;
    }
    const time = moment.time.getTime();
    const member = (name: string, description: Description): Buffer =>
      archiveMember(name, Buffer.from(descriptionText(description)), time);
    const description = await moment.describe();
    const checksums: string[] = [];
    await this.put(member(OPENING_NAME, description));
    for (const image of moment.images) {
      await this.put(archiveHeader(imageName(image.volume), image.size, time));
      checksums.push(await readSummed(subject, moment, image, this));
    }
    this.ending = Buffer.concat([
      member(DESCRIPTION_NAME, withChecksums(description, checksums)),
      ARCHIVE_END,
    ]);
  }
  private put(bytes: Uint8Array): Promise<void> {
    return this.take({ offset: 0, length: bytes.length, isHole: false }, bytes);
  }
  take(range: Range, bytes: Uint8Array | undefined): Promise<void> {
    this.last = this.last.then(async () => {
      for (const { offset, length } of piecesOf({ ...range, offset: 0 })) {
        this.buffer.set(bytes?.subarray(offset, offset + length) ?? ZEROS.subarray(0, length), this.kept);
        this.kept += length;
        if (!this.hasBegun) await this.write(1);
        await this.write(this.kept - (this.kept % SECTOR));
      }
    });
    return this.last;
  }
  async complete(): Promise<void> {
    await this.put(this.ending);
    await this.write(this.kept);
  }
  private async write(length: number): Promise<void> {
    try {
      await this.output(this.buffer.subarray(0, length));
    } catch (error) {
      throw new SetupError(`the stream cannot be written: ${errorText(error)}`);
    }
    this.hasBegun = true;
    this.buffer.copyWithin(0, length, this.kept);
    this.kept -= length;
  }
}

/** Node's own stream overlooks a short write to a file. */
async function toStandardOutput(bytes: Uint8Array): Promise<void> {
  for (let done = 0; done < bytes.length;) {
    try {
      done += fs.writeSync(1, bytes, done);
    } catch (error) {
      if (errorCode(error) !== 'EAGAIN') throw error;
      await pause(1);
    }
  }
}

function toInputOf(stdin: net.Socket): (bytes: Uint8Array) => Promise<void> {
  stdin.on('error', () => undefined);
  return (bytes) =>
    new Promise((resolve, reject) => stdin.write(bytes, (error) => (error ? reject(error) : resolve())));
}

function onlyOneVolume({ devices, resource: { name } }: Subject): void {
  if (devices.length > 1)
    throw new SetupError(
      `${name} has ${devices.length} volumes, and a raw stream holds one. Name it as ${name}/VOLUME, or give --archive`,
    );
}

export class ToOutput implements Destination {
  readonly name = 'standard output';
  private lookAtSpace: SpaceWatch | undefined;
  private readonly stream = new ImageStream((bytes) => {
    this.lookAtSpace?.(bytes.length);
    return toStandardOutput(bytes);
  });

  constructor(
    private readonly subject: Subject,
    private readonly isArchive: boolean,
  ) {
    if (!isArchive) onlyOneVolume(subject);
    if (isTerminal(1)) throw new SetupError('an image is not written to a terminal: redirect the output');
  }
  async prepare(): Promise<void> {
    const output = fs.fstatSync(1);
    if (!output.isFile()) return;
    try {
      // The shell has made it, under the user's umask.
      if ((output.mode & 0o077) !== 0) fs.fchmodSync(1, output.mode & 0o700);
    } catch (error) {
      say(2, `Warning: other users may read the file on standard output: ${errorText(error)}.`);
    }
    this.lookAtSpace = await spaceWatch(this.subject, '/proc/self/fd/1', this.name);
  }
  read(moment: Moment): Promise<void> {
    return this.stream.copy(this.subject, moment, this.isArchive);
  }
  async commit(): Promise<void> {
    await this.stream.complete();
    const output = fs.fstatSync(1);
    if (output.isFile() || output.isBlockDevice()) fs.fsyncSync(1);
  }
  abort(): Promise<string> {
    // A full file system ends a file with a whole block.
    const output = fs.fstatSync(1);
    if (this.stream.hasBegun && output.isFile() && output.size % SECTOR === 0)
      fs.ftruncateSync(1, output.size - 1);
    return Promise.resolve('Discard what was written to standard output');
  }
}

/** As by Ctrl-C, so that restic and borg release their locks; after five seconds by force. */
const END_GROUP = `kill -s INT -- "-$1"; count=0
while kill -s 0 -- "-$1" && [ $((count += 1)) -le 50 ]; do sleep 0.1; done
kill -s KILL -- "-$1"`;

function hasBytes(pipe: number): boolean {
  try {
    return fs.readSync(pipe, Buffer.alloc(1)) > 0;
  } catch (error) {
    if (errorCode(error) === 'EAGAIN') return false;
    throw error;
  }
}

interface Reader {
  readonly input: net.Socket;
  readonly fd: number;
  readonly exit: Promise<string | undefined>;
  readonly stream: ImageStream;
  /** Holds the stream open, and ends the program first. */
  readonly guardian: Guardian;
}

/** The program sees the end of its input only when the backup is whole: it cannot tell one end from another. */
export class ToPipe implements Destination {
  readonly name: string;
  private reader: Reader | undefined;

  constructor(
    private readonly subject: Subject,
    private readonly command: readonly string[],
    private readonly isArchive: boolean,
    private readonly env = process.env,
  ) {
    if (!isArchive) onlyOneVolume(subject);
    this.name = command[0] ?? '';
  }
  async read(moment: Moment): Promise<void> {
    const { reading, writing } = openPipe();
    const child = startPrivately(this.command, {
      stdio: [reading, 'inherit', 'inherit'],
      detached: true,
      env: this.env,
    });
    fs.closeSync(reading);
    const exit = exitOf(child);
    const early = exit.then((problem) => {
      throw new SetupError(`${this.name} ${problem ?? 'has ended before the image did'}`);
    });
    if (child.pid === undefined) return early;
    const guardian = new Guardian(END_GROUP, [String(child.pid)], writing);
    const input = new net.Socket({ fd: writing, readable: false, writable: true });
    const stream = new ImageStream(toInputOf(input));
    this.reader = { input, fd: writing, exit, stream, guardian };
    const copy = (): Promise<void> => stream.copy(this.subject, moment, this.isArchive);
    await Promise.race([early, whileDisksHaveRoom(this.subject, copy)]);
  }
  async commit(): Promise<void> {
    const { reader } = this;
    if (reader === undefined) return;
    await reader.stream.complete();
    // What the program leaves in the pipe can be read here afterwards.
    const rest = fs.openSync(`/proc/self/fd/${reader.fd}`, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK);
    reader.input.destroy();
    reader.guardian.letGo();
    const problem = await reader.exit;
    if (problem !== undefined) throw new SetupError(`${this.name} ${problem}`);
    if (hasBytes(rest)) throw new SetupError(`${this.name} has ended before the image did`);
    await reader.guardian.dismiss();
  }
  async abort(): Promise<string> {
    await this.reader?.guardian.cleanUp();
    return `${this.name} has not completed it`;
  }
}
