/** The entries of `plugin { }`. */
import { ProxyError } from './proxy-error';

/** `id` names the codec between proxies; 0 is data as it is. */
export const PLUGINS = {
  zlib: { id: 1, levels: [1, 9], level: 6, summary: 'deflate; always available' },
  lz4: { id: 2, levels: [1, 1], level: 1, summary: 'the fastest; for links of 1 Gbit/s and more' },
  zstd: { id: 3, levels: [1, 22], level: 5, summary: 'the best choice for most links' },
  lzma: { id: 4, levels: [0, 9], level: 6, summary: 'the smallest and slowest; for a few Mbit/s' },
} as const;
export type CodecName = keyof typeof PLUGINS;

export interface Compression {
  readonly codec: CodecName;
  readonly level: number;
}

const isCodec = (name: string): name is CodecName => Object.hasOwn(PLUGINS, name);
export const CODEC_NAMES = Object.keys(PLUGINS).filter(isCodec);

/** Plugins and parameters of LINBIT's proxy that are accepted and have no effect. */
const IDLE_PLUGINS = ['noop', 'debug'];
const IDLE_PARAMETERS = 'contexts dict-size lc lp pb mode nice-len mf depth'.split(' ');

/** `zstd level 7`, for example. Undefined for a plugin that does not compress. */
export function parsePlugin([name = '', ...parameters]: readonly string[]): Compression | undefined {
  if (IDLE_PLUGINS.includes(name)) return undefined;
  if (!isCodec(name))
    throw new ProxyError(`There is no plugin '${name}'. Plugins are ${CODEC_NAMES.join(', ')}.`);
  const [least, greatest] = PLUGINS[name].levels;
  let level: number = PLUGINS[name].level;
  for (let at = 0; at < parameters.length; at += 2) {
    const [key = '', value = ''] = parameters.slice(at, at + 2);
    if (IDLE_PARAMETERS.includes(key) && /^[\w.-]+$/.test(value)) continue;
    if (key !== 'level' && key !== 'preset')
      throw new ProxyError(`Plugin ${name}: '${key}' is not understood. Write '${name} level ${level}'.`);
    level = /^\d+$/.test(value) ? Number(value) : -1;
    if (level < least || level > greatest)
      throw new ProxyError(
        `Plugin ${name}: the level is a number from ${least} to ${greatest}, not '${value}'.`,
      );
  }
  return { codec: name, level };
}
