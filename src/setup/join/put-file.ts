/** Configuration files that `init` writes and `join` installs. None is read from, or put into, a place that a stranger controls. */
import fs from 'node:fs';
import path from 'node:path';
import { whyNotOurs } from '../../../bin/ownership.cjs';
import { errorCode, errorText } from '../../program/system-error';
import { say } from '../../program/write-line';
import { SetupError } from '../../command/setup-error';

/** Whoever has typed `sudo udrbd` is no stranger. */
export function whyUnsafe(file: string): string | undefined {
  const { SUDO_UID = '' } = process.env;
  try {
    return whyNotOurs(
      file,
      process.geteuid?.() === 0 && /^\d+$/.test(SUDO_UID) ? Number(SUDO_UID) : undefined,
    );
  } catch (error) {
    return errorText(error);
  }
}

export function checkSafe(...files: readonly string[]): void {
  for (const file of files) {
    const reason = whyUnsafe(file);
    if (reason !== undefined)
      throw new SetupError(
        `${file} is not safe to use: ${reason}. If you trust its contents, correct that with chown or 'chmod go-w'; else delete it, or work in a folder of your own.`,
      );
  }
}

/** What `putFile` touches. */
export const withCopies = (file: string): string[] => [file, `${file}.old`, `${file}.new`];

export function readIfThere(file: string): Buffer | undefined {
  try {
    fs.lstatSync(file);
    checkSafe(file);
    return fs.readFileSync(file);
  } catch (error) {
    if (error instanceof SetupError) throw error;
    if (errorCode(error) === 'ENOENT') return undefined;
    throw new SetupError(`cannot read ${file}: ${errorText(error)}`);
  }
}

function flush(file: string): void {
  const fd = fs.openSync(file, 'r');
  fs.fsyncSync(fd);
  fs.closeSync(fd);
}

/** Under a new inode: no link or mode of a former file is followed. */
export function replaceFile(
  file: string,
  content: string | Buffer,
  mode: number,
  draft = `${file}.new`,
): void {
  fs.rmSync(draft, { force: true });
  fs.writeFileSync(draft, content, { mode, flag: 'wx' });
  flush(draft);
  fs.renameSync(draft, file);
  flush(path.dirname(file));
}

export const hasContent = (file: string, content: string | Buffer): boolean =>
  readIfThere(file)?.equals(Buffer.from(content)) === true;

/** Whole or not at all, also if the power fails. What was there is kept as FILE.old. False if nothing changed. */
export function putFile(file: string, content: string | Buffer, mode = 0o600): boolean {
  checkSafe(...withCopies(file));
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
  try {
    fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o755 });
    if (before !== undefined)
      replaceFile(`${file}.old`, before, fs.statSync(file).mode & mode, `${file}.new`);
    replaceFile(file, content, mode);
  } catch (error) {
    const advice = errorCode(error) === 'EACCES' ? '; run this as root' : '';
    throw new SetupError(`cannot write ${file}: ${errorText(error)}${advice}`);
  }
  return true;
}

/** An empty file that says how far a set-up has come, also after a power cut. */
export function writeMark(file: string): void {
  checkSafe(file);
  try {
    fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o755 });
    replaceFile(file, '', 0o600);
  } catch (error) {
    throw new SetupError(`cannot write ${file}: ${errorText(error)}`);
  }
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

/** A file in the `.d` folder of a systemd unit, and that folder unless the administrator has files in it. */
export function removeDropIn(file: string): void {
  removeFiles(file);
  const folder = path.dirname(file);
  if (fs.existsSync(folder) && fs.readdirSync(folder).length === 0) fs.rmdirSync(folder);
}
