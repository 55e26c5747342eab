import fs from 'node:fs';
import path from 'node:path';
import { decodeText } from './decode-text';
import { type FileReader, type ReadResult } from './file-reader';

/** Bigger configurations are a mistake: 10,000 resources of three hosts have 5 MB. */
const MAX_FILE_MEGABYTES = 64;
const MAX_FILE_BYTES = MAX_FILE_MEGABYTES * 1024 * 1024;
const tooLarge: ReadResult = {
  kind: 'unreadable',
  reason: `it has more than ${MAX_FILE_MEGABYTES} MiB, which no configuration needs`,
};

/** Reads what may have no size, or no end: standard input, a pipe, a device. */
function readStream(fd: number): ReadResult {
  const chunks: Buffer[] = [];
  const buffer = Buffer.alloc(65536);
  for (let total = 0; total <= MAX_FILE_BYTES;) {
    let count = 0;
    try {
      count = fs.readSync(fd, buffer, 0, buffer.length, null);
    } catch (error) {
      if (errorCode(error) === 'EAGAIN') continue;
      if (errorCode(error) !== 'EOF') return { kind: 'unreadable', reason: messageOf(error) };
    }
    if (count === 0) return { kind: 'text', text: decodeText(Buffer.concat(chunks).toString('latin1')) };
    chunks.push(Buffer.from(buffer.subarray(0, count)));
    total += count;
  }
  return tooLarge;
}

function readOpened(name: string): ReadResult {
  const fd = fs.openSync(bytes(name), 'r');
  try {
    return readStream(fd);
  } finally {
    fs.closeSync(fd);
  }
}

/** Names are byte strings like the texts they come from: one character a byte. */
function bytes(name: string): Buffer {
  return Buffer.from(name, 'latin1');
}

function errorCode(error: unknown): string {
  return typeof error === 'object' && error !== null && 'code' in error ? String(error.code) : '';
}

const errnoTexts: Readonly<Record<string, string>> = {
  ENOENT: 'No such file or directory',
  EACCES: 'Permission denied',
  ENOTDIR: 'Not a directory',
  ELOOP: 'Too many levels of symbolic links',
  ENAMETOOLONG: 'File name too long',
  EMFILE: 'Too many open files',
};

/** The text strerror(3) has for it. */
function messageOf(error: unknown): string {
  return errnoTexts[errorCode(error)] ?? (error instanceof Error ? error.message : String(error));
}

function read(name: string): ReadResult {
  if (name === '-') return readStream(0);
  try {
    const status = fs.statSync(bytes(name));
    if (status.isDirectory()) return { kind: 'directory' };
    if (status.size > MAX_FILE_BYTES) return tooLarge;
    if (!status.isFile() || status.size === 0) return readOpened(name);
    return { kind: 'text', text: decodeText(fs.readFileSync(bytes(name), 'latin1')) };
  } catch (error) {
    return { kind: 'unreadable', reason: messageOf(error) };
  }
}

function canonicalName(name: string): string {
  const slash = name.lastIndexOf('/');
  if (slash === 0) return name;
  try {
    const directory = fs.realpathSync.native(bytes(slash < 0 ? '.' : name.slice(0, slash)), 'latin1');
    return directory === '/' ? `/${name.slice(slash + 1)}` : `${directory}/${name.slice(slash + 1)}`;
  } catch {
    return path.resolve(name);
  }
}

function realPath(name: string): string | undefined {
  try {
    return fs.realpathSync.native(bytes(name), 'latin1');
  } catch {
    return undefined;
  }
}

/** An escaped character, a bracket expression, or any one character. */
const PATTERN_PART = /\\.|\[[!^]?(?:\]|(?![\]]))(?:\[:\w+:\]|\\.|[^\]\\])*\]|./gs;
const literal = (char: string): string => `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`;

/**
 * Node's matcher says which bytes a bracket expression stands for. It does not get the whole pattern: it would take braces and
 * parentheses for wildcards, and loading it would slow down every command with the usual `*.res`.
 */
function bracketPattern(bracket: string): string {
  const all = Array.from({ length: 255 }, (_, index) => String.fromCharCode(index + 1));
  const plain = bracket.replace(/\\(.)/gs, '$1');
  const matching = all.filter((char) => path.posix.matchesGlob(`x${char}`, `x${plain}`));
  return `[${matching.map(literal).join('')}]`;
}
function partPattern(part: string): string {
  if (part === '*' || part === '?') return part === '*' ? '.*' : '.';
  return part.length > 1 && part.startsWith('[') ? bracketPattern(part) : literal(part.slice(-1));
}

/** One component of a glob(3) pattern as a regular expression; a leading dot must be written. */
function componentPattern(component: string): RegExp {
  const source = component.replace(PATTERN_PART, partPattern);
  return new RegExp(`^${component.startsWith('.') ? '' : '(?!\\.)'}${source}$`, 's');
}

const hasMagic = (text: string): boolean => /[*?[]/.test(text);

function expand(prefix: string, components: readonly string[], directory: string): readonly string[] {
  const [component, ...rest] = components;
  if (component === undefined) return [prefix];
  const join = (name: string): string =>
    prefix === '' || prefix.endsWith('/') ? prefix + name : `${prefix}/${name}`;
  const absolute = (name: string): string => (name.startsWith('/') ? name : path.join(directory, name));
  if (!hasMagic(component)) {
    const next = join(component.replace(/\\(.)/g, '$1'));
    if (rest.length === 0) return fs.existsSync(bytes(absolute(next))) ? [next] : [];
    return expand(next, rest, directory);
  }
  const pattern = componentPattern(component);
  let names: string[];
  try {
    names = fs.readdirSync(bytes(absolute(prefix === '' ? '.' : prefix)), 'latin1');
  } catch {
    return [];
  }
  return names
    .filter((name) => pattern.test(name))
    .sort((a, b) => (a < b ? -1 : 1))
    .flatMap((name) => expand(join(name), rest, directory));
}

function glob(pattern: string, directory: string): readonly string[] {
  const root = pattern.startsWith('/') ? '/' : '';
  return expand(
    root,
    pattern.split('/').filter((part) => part !== ''),
    directory,
  );
}

/** The machine's file system. */
export const machineFiles: FileReader = { read, canonicalName, realPath, glob };
