import fs from 'node:fs';

/** For the commands that precede every attach. The daemon would take a new time of modification for a write to the data, and end change tracking. */
export function timeKeeperOf(file: string): () => void {
  const before = tolerating(() => fs.statSync(file));
  return () =>
    tolerating(() => {
      if (before?.isFile() === true && fs.statSync(file).mtimeMs !== before.mtimeMs)
        fs.utimesSync(file, before.atimeMs / 1000, before.mtimeMs / 1000);
    });
}

/** Only a file's owner may set its time. At worst the next backup is a full one. */
function tolerating<Result>(call: () => Result): Result | undefined {
  try {
    return call();
  } catch {
    return undefined;
  }
}
