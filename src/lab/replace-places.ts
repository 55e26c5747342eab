/**
 * Rewrites a drbd.conf for one host of a lab: each disk, address and dangerous handler gives way to one of the lab's; all
 * else, comments too, stays as it was written. Included files are put in the place of their `include`.
 */
import path from 'node:path';
import { type FileReader } from '../language/file-reader';
import { parseText } from '../language/parse';
import { endOf, textOf, type Token } from '../language/tokens';
import {
  type AddressNode,
  type ConnectionItem,
  type FileItem,
  type HostItem,
  type HostNode,
  type OptionsNode,
  type PairNode,
  type ProxyNode,
  type ResourceItem,
  type ResourceNode,
  type VolumeItem,
} from '../language/tree';
import { LabError } from './lab-error';

/** What the lab has instead. */
export interface Places {
  /** `host` is the one whose section it stands in; undefined: it counts for all. */
  disk(resource: string, volume: number, host: string | undefined): string;
  metaDisk(original: string, host: string | undefined): string;
  /** With a port. `host`: the one that it is written for, if that is named. */
  address(address: string, port: string, host: string | undefined): string;
  /** Undefined: it may run as it is. */
  handler(command: string): string | undefined;
  /** Tells what was replaced. */
  replaced(before: string, after: string): void;
}

interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}
/** Where a statement stands. */
interface Context {
  readonly resource: string;
  readonly host?: string;
  readonly volume: number;
}
const quoted = (text: string): string => `"${text.replaceAll(/["\\]/g, '\\$&')}"`;

class Rewriter {
  private readonly edits: Edit[] = [];

  constructor(
    private readonly text: string,
    private readonly places: Places,
    private readonly include: (pattern: string) => string,
    private readonly directory: string,
  ) {}

  result(items: readonly FileItem[]): string {
    for (const item of items) this.file(item);
    let text = '';
    let at = 0;
    for (const { start, end, text: instead } of this.edits) {
      text += this.text.slice(at, start) + instead;
      at = end;
    }
    return text + this.text.slice(at);
  }
  /** Edits come in the order of the text. */
  private replace(start: number, end: number, text: string, isTold = true): void {
    if (isTold) this.places.replaced(this.text.slice(start, end), text);
    this.edits.push({ start, end, text });
  }
  private replaceToken(token: Token, text: string): void {
    this.replace(token.startOffset, endOf(token), text);
  }

  private file(item: FileItem): void {
    if (item.kind === 'include') {
      const semicolon = this.text.indexOf(';', endOf(item.pattern));
      this.replace(item.keyword.startOffset, semicolon + 1, this.include(textOf(item.pattern)), false);
    } else if (item.kind === 'resource' || item.kind === 'common') this.resource(item);
  }
  private resource({ name, items }: ResourceNode): void {
    const context = { resource: name === undefined ? '' : textOf(name), volume: 0 };
    for (const item of items) this.resourceItem(item, context);
  }
  private resourceItem(item: ResourceItem, context: Context): void {
    switch (item.kind) {
      case 'host':
        this.host(item, context);
        break;
      case 'connection':
        for (const one of item.items) this.connectionItem(one);
        break;
      case 'template-file': {
        const file = textOf(item.path);
        if (!file.startsWith('/'))
          this.replace(
            item.path.startOffset,
            endOf(item.path),
            quoted(path.join(this.directory, file)),
            false,
          );
        break;
      }
      case 'protocol':
      case 'ignore-on':
      case 'mesh':
        break;
      default:
        this.hostItem(item, context);
    }
  }
  private host({ form, names, address, items }: HostNode, context: Context): void {
    if (form === 'floating')
      throw new LabError("A lab needs host names, which 'floating' sections lack: write 'on NAME'.");
    const [name] = form === 'on' ? names.map(textOf) : [];
    if (address !== undefined) this.address(address, name);
    for (const item of items) this.hostItem(item, { ...context, ...(name !== undefined && { host: name }) });
  }
  private hostItem(item: HostItem | VolumeItem, context: Context): void {
    switch (item.kind) {
      case 'address':
        this.address(item.address, context.host);
        break;
      case 'proxy':
        this.proxy(item, context.host);
        break;
      case 'volume':
        for (const one of item.items) this.hostItem(one, { ...context, volume: Number(textOf(item.number)) });
        break;
      case 'disk-path':
        if (textOf(item.path) !== 'none')
          this.replaceToken(
            item.path,
            quoted(this.places.disk(context.resource, context.volume, context.host)),
          );
        break;
      case 'meta-disk': {
        const file = textOf(item.path);
        if (file !== 'internal')
          this.replaceToken(item.path, quoted(this.places.metaDisk(file, context.host)));
        break;
      }
      case 'options':
        this.handlers(item);
        break;
      default:
        break;
    }
  }
  private handlers({ keyword, items }: OptionsNode): void {
    if (textOf(keyword) !== 'handlers') return;
    for (const item of items) {
      if (item.kind !== 'option' || item.value === undefined) continue;
      const instead = this.places.handler(textOf(item.value));
      if (instead !== undefined) this.replaceToken(item.value, quoted(instead));
    }
  }
  private connectionItem(item: ConnectionItem): void {
    if (item.kind === 'pair') this.pair(item);
    else if (item.kind === 'path') for (const one of item.items) if (one.kind === 'pair') this.pair(one);
  }
  private pair({ name, address, via }: PairNode): void {
    const host = name && textOf(name);
    if (address !== undefined) this.address(address, host);
    if (via?.kind === 'proxy') this.proxy(via, host);
    else if (via !== undefined)
      throw new LabError("A lab does not translate addresses: leave 'via outside-address' out.");
  }
  /** A lab has no machines for proxies: each runs on the host that it serves. */
  private proxy({ names, items }: ProxyNode, host: string | undefined): void {
    if (host === undefined)
      throw new LabError("A lab runs a proxy only for a named host: in 'on NAME { }', or after 'host NAME'.");
    const [first, last] = [names[0], names.at(-1)];
    if (first && last && !names.map(textOf).includes(host))
      this.replace(first.startOffset, endOf(last), quoted(host));
    for (const item of items) if (item.kind === 'proxy-address') this.address(item.address, host);
  }
  private address({ family, address, port }: AddressNode, host: string | undefined): void {
    const start = (family ?? address).startOffset;
    this.replace(start, endOf(port), this.places.address(textOf(address), textOf(port), host));
  }
}

/** `file`: canonical name of the main file. Texts have one character a byte. */
export function replacePlaces(file: string, files: FileReader, places: Places): string {
  const seen = new Set<string>();
  const rewrite = (name: string): string => {
    const read = files.read(name);
    if (read.kind !== 'text') throw new LabError(`Cannot read ${name}.`);
    const directory = path.dirname(name);
    const include = (pattern: string): string =>
      files
        .glob(pattern, directory)
        .map((match) => path.resolve(directory, match))
        .filter((match) => !seen.has(match) && seen.add(match))
        .map((match) => `# ${match}\n${rewrite(match)}`)
        .join('\n');
    const rewriter = new Rewriter(read.text, places, include, directory);
    return rewriter.result(parseText(read.text).tree.items);
  };
  seen.add(file);
  return rewrite(file);
}
