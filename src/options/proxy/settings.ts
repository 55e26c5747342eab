/** The options and plugins of a connection: the section `proxy { }` of drbd.conf. */
import { type Compression, parsePlugin } from './plugins';
import { ProxyError } from './proxy-error';

const MIB = 2 ** 20;
const DEFAULT_MEMLIMIT = 16 * MIB;
const MOST_PLUGINS = 8;
const UNITS: Readonly<Record<string, number>> = { '': 1, s: 512, k: 1024, m: MIB, g: 2 ** 30, t: 2 ** 40 };

/** Least and greatest value. Where it is not among them, 0 selects the default. */
const RANGES = {
  memlimit: [MIB, Number.MAX_SAFE_INTEGER],
  bwlimit: [1024, Number.MAX_SAFE_INTEGER],
  'sndbuf-size': [0, 128 * MIB],
  'rcvbuf-size': [0, 128 * MIB],
  'ping-timeout': [1, 300],
  'read-loops': [0, Number.MAX_SAFE_INTEGER],
  compression: [0, 9],
} as const;
type OptionName = keyof typeof RANGES;

export const OPTION_NAMES = Object.keys(RANGES);
const isOption = (name: string): name is OptionName => Object.hasOwn(RANGES, name);

function parseOption(name: OptionName, text: string): number {
  if (name === 'compression' && /^(on|yes|off|no)$/.test(text)) return /on|yes/.test(text) ? 6 : 0;
  const [, digits, unit = ''] = /^(\d+)([skmgt]?)$/.exec(text.toLowerCase()) ?? [];
  if (digits === undefined)
    throw new ProxyError(`${name}: '${text}' is not a number. Units are k, M and G, as in 100M.`);
  const value = Number(digits) * (UNITS[unit] ?? 1);
  const [least, greatest] = RANGES[name];
  if (value > greatest) throw new ProxyError(`${name} ${text} is too large: at most ${greatest}.`);
  if (value !== 0 && value < least)
    throw new ProxyError(`${name} ${text} is too small: at least ${least}. Without a unit it counts bytes.`);
  return value;
}

export class Settings {
  private readonly options = new Map<OptionName, number>();
  private readonly plugins: { readonly text: string; readonly compression: Compression | undefined }[] = [];

  set(name: string, text: string): void {
    if (!isOption(name))
      throw new ProxyError(`There is no option '${name}'. Options are ${OPTION_NAMES.join(', ')}.`);
    this.options.set(name, parseOption(name, text));
  }

  /** The word `end` cuts the list off at `index`. */
  setPlugin(index: number, words: readonly string[]): void {
    const { plugins } = this;
    if (words.join(' ').toLowerCase() === 'end') plugins.splice(index);
    else if (index > plugins.length || index >= MOST_PLUGINS)
      throw new ProxyError(
        `Plugin ${index} cannot be set: the list has ${plugins.length} of ${MOST_PLUGINS}.`,
      );
    else plugins[index] = { text: words.join(' '), compression: parsePlugin(words) };
  }

  get pluginCount(): number {
    return this.plugins.length;
  }
  /** 0 if it is not set. */
  option(name: OptionName): number {
    return this.options.get(name) ?? 0;
  }
  get memlimit(): number {
    return this.option('memlimit') || DEFAULT_MEMLIMIT;
  }
  /** The first plugin that compresses: a second one would gain nothing. */
  get compression(): Compression | undefined {
    const level = this.option('compression');
    const first = this.plugins.find(({ compression }) => compression !== undefined);
    return first?.compression ?? (level > 0 ? { codec: 'zlib', level } : undefined);
  }

  /** As `drbdadm adjust` reads it (drbdadm.md 13.3). */
  toString(): string {
    const options = new Map([['memlimit', this.memlimit], ...this.options]);
    const plugins = this.plugins.map(({ text }) => `\t\t${text};\n`).join('');
    const lines = [...options].map(([name, value]) => `\t${name} ${value};\n`).join('');
    return `proxy {\n${lines}${plugins && `\tplugin {\n${plugins}\t}\n`}}\n`;
  }
}
