/** The process that keeps a backup's old blocks for the daemon. If their file system hangs, only this process does. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { Command } from 'commander';
import { type ScratchOrder } from '../channel/backup-line';
import { connectJob } from '../channel/job-line';
import { errorText } from '../program/system-error';
import { SetupError } from '../command/setup-error';
import { isOnOwnDevice } from './mounts';
import { ScratchFile } from './scratch-file';

const [NAME, READY] = ['backup-scratch', 'ready'];
/** Seconds. */
const START_PATIENCE = 30;

/** It has no name, so nothing is left of it. */
function openScratch(folder: string): ScratchFile {
  // The daemon would wait for itself.
  if (isOnOwnDevice(folder)) throw new Error('it is on a device of udrbd');
  using own = fs.mkdtempDisposableSync(path.join(folder, 'udrbd-scratch-'));
  return new ScratchFile(fs.openSync(path.join(own.path, 'old'), 'wx+', 0o600));
}

function serve(directory: string, key: string, files: ReadonlyMap<number, ScratchFile>): Promise<void> {
  return new Promise((resolve) => {
    const line = connectJob<ScratchOrder>(
      directory,
      (order, payload) => {
        if (order.type === 'ready') return void fs.writeSync(1, READY);
        if (order.type === 'failed') return void fs.writeSync(1, order.reason);
        const result = { type: 'result', id: order.id } as const;
        files
          .get(order.volume)
          ?.serve(order, payload)
          .then(
            (bytes) => line.send(result, bytes),
            (error: unknown) => line.send({ ...result, error: errorText(error) }),
          );
      },
      resolve,
    );
    line.send({ type: 'scratch', key });
    process.stdin.on('close', resolve).resume();
  });
}

export const scratchCommand = (): Command =>
  new Command(NAME)
    .arguments('<directory> <key> <folder> <volumes...>')
    .action(async (directory: string, key: string, folder: string, volumes: readonly string[]) => {
      try {
        await serve(directory, key, new Map(volumes.map((volume) => [Number(volume), openScratch(folder)])));
      } catch (error) {
        fs.writeSync(1, errorText(error));
      }
    });

/** Resolves with the key under which the daemon knows the process. That ends with the backup, or with this process. */
export async function startScratch(
  directory: string,
  folder: string,
  volumes: readonly number[],
): Promise<string> {
  const key = randomUUID();
  const words = [process.argv[1] ?? '', NAME, '--', directory, key, folder, ...volumes.map(String)];
  const child = spawn(process.execPath, words, { stdio: ['pipe', 'pipe', 'ignore'] });
  const said = await new Promise<string>((resolve) => {
    setTimeout(() => resolve(`it has not answered for ${START_PATIENCE} s`), START_PATIENCE * 1000).unref();
    child.stdout.once('data', (text: Buffer) => resolve(text.toString()));
    child.once('error', (error) => resolve(errorText(error)));
    child.once('close', () => resolve('its process has ended'));
  });
  if (said === READY) return key;
  throw new SetupError(`${folder} cannot hold the scratch file: ${said}. Choose a folder with --scratch`);
}
