/** Two locks of this node, which end with the process that holds them: one for a whole change, one for each of its steps. */
import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { lockNow } from '../../host-files/file-lock';
import { ensureRunDirectory, runDirectoryPath } from '../../host-files/run-directory';
import { SetupError } from '../../command/setup-error';

/** Milliseconds. */
const [CHANGE_PATIENCE, STEP_PATIENCE] = [30_000, 120_000];

const lockFile = (name: string): string => path.join(runDirectoryPath(process.env), name);
const changeFile = (): string => lockFile('change.lock');

async function take(file: string, patience: number, refusal: () => string): Promise<number> {
  ensureRunDirectory(path.dirname(file));
  const lock = fs.openSync(file, 'a', 0o600);
  for (const deadline = performance.now() + patience; ; await pause(100)) {
    const outcome = lockNow(lock);
    if (outcome === 'failed') throw new SetupError(`cannot lock ${file}; run the command again`);
    if (outcome !== 'held') return lock;
    if (performance.now() > deadline) throw new SetupError(refusal());
  }
}

/** A step goes on when its ssh is cut: the next one waits for it. */
export const lockStep = (): Promise<number> =>
  take(
    lockFile('apply.lock'),
    STEP_PATIENCE,
    () =>
      "a step of an earlier 'udrbd apply' or 'udrbd remove' is still at work here. Run the command again when it has ended.",
  );

/** `holder`: the command and where it was typed; no other run has the same text. */
export async function lockChange(holder: string): Promise<number> {
  const lock = await take(
    changeFile(),
    CHANGE_PATIENCE,
    () =>
      `${fs.readFileSync(changeFile(), 'utf8')} is changing this node. Run your command again when it has ended.`,
  );
  fs.writeFileSync(changeFile(), holder);
  return lock;
}

/** Fails if another run has had the lock since. Else notes that `holder` is still there. */
export function renewChange(holder: string | undefined): void {
  if (!fs.existsSync(changeFile()) || fs.readFileSync(changeFile(), 'utf8') !== holder)
    throw new SetupError('this run has lost its lock, and another one may have changed the node');
  fs.utimesSync(changeFile(), new Date(), new Date());
}
