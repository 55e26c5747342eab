/** Configuration files that `join` installs. */
import fs from 'node:fs';
import path from 'node:path';
import { errorCode, errorText } from '../../control/program/system-error';
import { say } from '../../lab/say';
import { SetupError } from '../setup-error';

export function readIfThere(file: string): Buffer | undefined {
  try {
    return fs.readFileSync(file);
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return undefined;
    throw new SetupError(`cannot read ${file}: ${errorText(error)}`);
  }
}

function flush(file: string): void {
  const fd = fs.openSync(file, 'r');
  fs.fsyncSync(fd);
  fs.closeSync(fd);
}

/** Whole or not at all, also if the power fails. What was there is kept as FILE.old. False if nothing changed. */
export function putFile(file: string, content: string | Buffer, mode = 0o600): boolean {
  const before = readIfThere(file);
  if (before?.equals(Buffer.from(content)) === true) {
    const isTooOpen = mode === 0o600 && (fs.statSync(file).mode & 0o077) !== 0;
    if (isTooOpen) fs.chmodSync(file, mode);
    return false;
  }
  say(
    1,
    `# write ${file}${before === undefined ? '' : `, keep the former one as ${path.basename(file)}.old`}`,
  );
  const draft = `${file}.new`;
  try {
    fs.mkdirSync(path.dirname(file), { recursive: true });
    if (before !== undefined) fs.copyFileSync(file, `${file}.old`);
    fs.rmSync(draft, { force: true });
    fs.writeFileSync(draft, content, { mode, flag: 'wx' });
    flush(draft);
    fs.renameSync(draft, file);
    flush(path.dirname(file));
  } catch (error) {
    const advice = errorCode(error) === 'EACCES' ? '; run join as root' : '';
    throw new SetupError(`cannot write ${file}: ${errorText(error)}${advice}`);
  }
  return true;
}

/** With the former versions that `putFile` has kept. */
export function removeFiles(...files: readonly string[]): void {
  for (const file of files.flatMap((one) => [`${one}.old`, one]).filter((one) => fs.existsSync(one))) {
    say(1, `# delete ${file}`);
    try {
      fs.rmSync(file);
    } catch (error) {
      throw new SetupError(`cannot delete ${file}: ${errorText(error)}`);
    }
  }
}
