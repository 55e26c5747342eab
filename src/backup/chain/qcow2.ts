/** qemu-img and qemu-nbd do all that writes a qcow2 file, and read it for checks and restores. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { type Exit, failureOf, runNow, startProgram } from '../../program/run-to-end';
import { isInstalled } from '../../command/programs';
import { SetupError } from '../../command/setup-error';
import { NbdPipeline } from '../nbd-pipeline';
import { NoVerdict } from '../no-verdict';
import { TRACKED_BLOCK } from '../../channel/backup-line';

/** Its flags are the number of the file in the chain that has the range, from 1; 0 if none has. */
export const DEPTH_CONTEXT = 'qemu:allocation-depth';
/** Bytes. qcow2 has no room for the tables of small clusters beyond that. */
const LARGEST_WITH_SMALL_CLUSTERS = 16 * 1024 ** 4;

export function requireQemu(): void {
  const missing = ['qemu-img', 'qemu-nbd'].find((program) => !isInstalled(program));
  if (missing !== undefined)
    throw new SetupError(`a chain of backups needs ${missing}: install the package qemu-utils or qemu-img`);
}

const OF_THIS_HOST = /Permission denied|Cannot allocate memory|Too many open files|Failed to (get .* )?lock/;

/** Only qemu's own complaint about a file counts against that file. */
function qemuError(program: string, { code, signal }: Exit, text: string): SetupError {
  if (signal !== undefined) return new NoVerdict(`${program} was ended by ${signal}`);
  return code === 1 && text.includes('.qcow2') && !OF_THIS_HOST.test(text)
    ? new SetupError(text)
    : new NoVerdict(text);
}

function qemuImg(...words: readonly string[]): string {
  const { exitCode, signal, stdout, stderr, error } = runNow(['qemu-img', ...words], { maxBuffer: Infinity });
  if (exitCode === 0) return stdout;
  const text = error?.message ?? (stderr.trim() || `qemu-img ${words[0]} exited with ${exitCode}`);
  throw qemuError('qemu-img', signal === undefined ? { code: exitCode } : { signal }, text);
}

/** Such a cluster is a tracked block. It is written whole, so the files below need not be opened for it. */
export const hasSmallClusters = (size: number): boolean => size <= LARGEST_WITH_SMALL_CLUSTERS;

/** `backing`: a file in the same folder. Small clusters keep scattered changes small. */
export function createImage(file: string, size: number, backing: string | undefined): void {
  const cluster = backing !== undefined && hasSmallClusters(size) ? TRACKED_BLOCK : '64k';
  const below = backing === undefined ? [] : ['-u', '-F', 'qcow2', '-b', path.basename(backing)];
  fs.writeFileSync(file, '', { mode: 0o600 });
  qemuImg('create', '-q', '-f', 'qcow2', '-o', `cluster_size=${cluster}`, ...below, file, String(size));
}

/** For writes that are not to reach `below`, which may be in another folder. */
export function createOverlay(file: string, below: string): void {
  qemuImg('create', '-q', '-f', 'qcow2', '-F', 'qcow2', '-b', path.resolve(below), file);
}

/** The file and those that it is based on. Throws if one is missing. */
export function filesOfChain(file: string): readonly string[] {
  try {
    const infos: unknown = JSON.parse(
      qemuImg('info', '-f', 'qcow2', '--backing-chain', '--output=json', file),
    );
    return (infos as { filename: string }[]).map(({ filename }) => filename);
  } catch (error) {
    const [, missing] = /.*Could not open '(.*)': No such file/s.exec(String(error)) ?? [];
    throw missing === undefined ? error : new SetupError(`${missing} is missing`);
  }
}

/** Afterwards `base` has the contents of `file`. All files above it keep theirs, also if this is interrupted. */
export function commitInto(base: string, file: string): void {
  qemuImg('commit', '-q', '-f', 'qcow2', '-t', 'writeback', '-d', '-b', base, file);
}

/**
 * qemu-nbd ends with its only connection, and so with this process. Whoever writes has to flush the file after `close`: qemu would
 * flush it twice for each new table, to keep a file whole that is not in use yet.
 */
export class ServedImage {
  /** `write-alone`: without the files that it is based on. */
  static async open(
    file: string,
    access: 'read' | 'write' | 'write-alone',
    context?: string,
  ): Promise<ServedImage> {
    using folder = fs.mkdtempDisposableSync(path.join(os.tmpdir(), 'udrbd-nbd-'));
    const socket = path.join(folder.path, 'socket');
    const options = [
      '-f',
      'qcow2',
      '--allocation-depth',
      ...(access === 'read' ? ['--read-only'] : ['--discard=unmap', '--cache=unsafe']),
    ];
    const filename = path.resolve(file);
    const name =
      access === 'write-alone'
        ? `json:${JSON.stringify({ backing: null, file: { driver: 'file', filename } })}`
        : filename;
    const child = startProgram(['qemu-nbd', ...options, '-k', socket, name], {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const ended = failureOf(child, 'qemu-nbd').then(async (text) =>
      text === undefined ? undefined : qemuError('qemu-nbd', await child.ended, text),
    );
    let outcome: SetupError | undefined;
    void ended.then((problem) => (outcome = problem ?? new NoVerdict('qemu-nbd has ended')));
    for (; ; await pause(2)) {
      const image = await NbdPipeline.open(socket, context, file).catch(() => undefined);
      if (image !== undefined) return new ServedImage(image, ended);
      if (outcome !== undefined) throw outcome;
    }
  }
  private constructor(
    readonly image: NbdPipeline,
    private readonly ended: Promise<SetupError | undefined>,
  ) {}

  async close(): Promise<void> {
    await this.image.close();
    const problem = await this.ended;
    if (problem !== undefined) throw problem;
  }
}
