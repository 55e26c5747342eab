import fs from 'node:fs';

/** What changes when a file is replaced or written to; undefined if it cannot be looked at. */
export function fileIdentity(file: string): string | undefined {
  try {
    const { dev, ino, size, mtimeNs, ctimeNs } = fs.statSync(file, { bigint: true });
    return [dev, ino, size, mtimeNs, ctimeNs].join(':');
  } catch {
    return undefined;
  }
}
