/**
 * Which handlers a configuration names. drbdadm, which runs them, is a process of its own: with hundreds of resources and
 * a lost peer the machine would be busy with starting it for nothing. A name that only looks like a handler is no harm.
 */
import fs from 'node:fs';
import { machineFiles } from '../../language/read-files';
import { optionsInGroup } from '../../options/catalogue';

/** One look at the files serves what happens at the same time. */
const SAME_TIME_MS = 20;

interface Known {
  readonly names: ReadonlySet<string>;
  /** Files and folders that were read, and what they were like. */
  readonly stamps: ReadonlyMap<string, string>;
  lookedAt: number;
}

const stampOf = (path: string): string => {
  const status = fs.statSync(path, { bigint: true, throwIfNoEntry: false });
  return status === undefined ? '' : [status.ino, status.size, status.mtimeNs, status.ctimeNs].join();
};

const stringsAndComments = /"(?:\\.|[^"\\])*"|#.*/g;
const includes = /\binclude\s+("[^"]*"|[^\s;]+)/g;

export class ConfiguredHandlers {
  private readonly known = new Map<string, Known>();

  /** True also where that cannot be told: drbdadm will say what is wrong. */
  mayHave(file: string, handler: string): boolean {
    const now = performance.now();
    let known = this.known.get(file);
    if (known === undefined || (now - known.lookedAt > SAME_TIME_MS && !isUnchanged(known))) {
      known = new Reading(now).follow(file);
      this.known.set(file, known);
    }
    known.lookedAt = now;
    return known.names.has(handler) || known.names.has('?');
  }
}

const isUnchanged = ({ stamps }: Known): boolean =>
  [...stamps].every(([path, stamp]) => stampOf(path) === stamp);

class Reading implements Known {
  readonly names = new Set<string>();
  readonly stamps = new Map<string, string>();
  private readonly handlers = optionsInGroup('handlers').map(({ name }) => name);

  constructor(public lookedAt: number) {}

  follow(file: string): this {
    if (this.stamps.has(file)) return this;
    this.stamps.set(file, stampOf(file));
    const result = machineFiles.read(file);
    if (result.kind !== 'text') {
      this.names.add('?');
      return this;
    }
    const text = result.text.replace(stringsAndComments, (part) => (part.startsWith('#') ? '' : part));
    for (const name of this.handlers) if (text.includes(name)) this.names.add(name);
    // The old name of the handler.
    if (this.names.has('outdate-peer')) this.names.add('fence-peer');
    const folder = folderOf(machineFiles.realPath(file) ?? file);
    for (const [, word = ''] of text.matchAll(includes)) this.include(word.replaceAll('"', ''), folder);
    return this;
  }
  private include(pattern: string, folder: string): void {
    const absolute = pattern.startsWith('/') ? pattern : `${folder}/${pattern}`;
    // A file that appears there changes its folder.
    const searched = folderOf(absolute);
    if (/[*?[]/.test(searched)) this.names.add('?');
    else this.stamps.set(searched, stampOf(searched));
    for (const found of machineFiles.glob(absolute, '/')) this.follow(found);
  }
}

const folderOf = (file: string): string => file.slice(0, Math.max(1, file.lastIndexOf('/')));
