/**
 * The compressors. zlib is Node's; the others are the system's libraries, called on Node's thread pool. They are several
 * times as fast as their WebAssembly builds, and need no worker threads with heaps of their own.
 */
import { promisify } from 'node:util';
import zlib from 'node:zlib';
import { ffi } from '../../system/libc';
import { noteGarbage } from '../buffer/garbage';
import { PAGE } from '../buffer/pages';
import { CODEC_NAMES, type CodecName } from '../../options/proxy/plugins';

/** Both return the bytes written to `target`: 0 if they do not fit, or if `source` is damaged. */
export interface Codec {
  pack(source: Buffer, target: Buffer, level: number): Promise<number>;
  unpack(source: Buffer, target: Buffer): Promise<number>;
  /** The same codec for data that may refer to the bytes before it. */
  after?(previous: Buffer): Codec;
}

export const LIBRARIES = { zlib: 'Node', lz4: 'liblz4.so.1', zstd: 'libzstd.so.1', lzma: 'liblzma.so.5' };

type Call = (...parameters: readonly unknown[]) => Promise<number>;

/** Node exports a zstd of its own. Unless bound deeply, the system's library would call into that one, and crash. */
const libraryOf = (codec: CodecName) => ffi().load(LIBRARIES[codec], { deep: true });

function threaded(codec: CodecName, prototype: string): Call {
  const call = libraryOf(codec).func(prototype);
  return (...parameters) =>
    new Promise((resolve, reject) => {
      call.async(...parameters, (error: Error | null, result: unknown) =>
        error === null ? resolve(Number(result)) : reject(error),
      );
    });
}

/** Errors are negative, or huge as a size_t. */
const within = (target: Buffer, result: number): number =>
  result > 0 && result <= target.length ? result : 0;

function nodeZlib(): Codec {
  const [deflate, inflate] = [promisify(zlib.deflateRaw), promisify(zlib.inflateRaw)];
  const bounds = ({ length }: Buffer): zlib.ZlibOptions => ({
    maxOutputLength: length,
    chunkSize: Math.max(zlib.constants.Z_MIN_CHUNK, length + 1),
  });
  const into = (target: Buffer, work: Promise<Buffer>): Promise<number> =>
    work
      .then((bytes) => bytes.copy(target))
      .catch(() => 0)
      .finally(() => noteGarbage(target.length));
  return {
    pack: (source, target, level) => into(target, deflate(source, { level, ...bounds(target) })),
    unpack: (source, target) => into(target, inflate(source, bounds(target))),
  };
}

function lz4(): Codec {
  const pack = threaded('lz4', 'int LZ4_compress_default(void *, void *, int, int)');
  const unpack = threaded('lz4', 'int LZ4_decompress_safe(void *, void *, int, int)');
  return {
    pack: async (source, target) => within(target, await pack(source, target, source.length, target.length)),
    unpack: async (source, target) =>
      within(target, await unpack(source, target, source.length, target.length)),
  };
}

const [ZSTD_LEVEL, ZSTD_HASH_LOG, ZSTD_CHAIN_LOG] = [100, 102, 103];

/** The higher levels' own tables would take up to 32 MiB; these take 10. From level 13 on zstd searches in trees. */
function zstdParameters(level: number): readonly (readonly [number, number])[] {
  const own = [ZSTD_LEVEL, level] as const;
  return level < 9 ? [own] : [own, [ZSTD_HASH_LOG, level < 13 ? 21 : 19], [ZSTD_CHAIN_LOG, 21]];
}

/** `previous` is passed as a prefix: a dictionary would be parsed if it happened to begin with zstd's magic number. */
function zstd(): Codec {
  const library = libraryOf('zstd');
  const setParameter = library.func('size_t ZSTD_CCtx_setParameter(void *, int, int)');
  const direction = (kind: string, name: string) => {
    const create = library.func(`void *ZSTD_create${kind}()`);
    const free = library.func(`size_t ZSTD_free${kind}(void *)`);
    const refer = library.func(`size_t ZSTD_${kind}_refPrefix(void *, void *, size_t)`);
    const call = threaded('zstd', `size_t ${name}(void *, void *, size_t, void *, size_t)`);
    return async (
      previous: Buffer | undefined,
      source: Buffer,
      target: Buffer,
      level?: number,
    ): Promise<number> => {
      const context: unknown = create();
      if (context === null) return 0;
      for (const parameter of level === undefined ? [] : zstdParameters(level))
        setParameter(context, ...parameter);
      if (previous !== undefined) refer(context, previous, previous.length);
      const size = await call(context, target, target.length, source, source.length);
      free(context);
      return within(target, size);
    };
  };
  const [pack, unpack] = [direction('CCtx', 'ZSTD_compress2'), direction('DCtx', 'ZSTD_decompressDCtx')];
  const after = (previous?: Buffer): Codec => ({
    pack: (source, target, level) => pack(previous, source, target, level),
    unpack: (source, target) => unpack(previous, source, target),
  });
  return { ...after(), after };
}

const [LZMA2_FILTER, LAST_FILTER] = [0x21n, 2n ** 64n - 1n];
/** 32-bit words that hold an lzma_options_lzma, whose first field is the size of the dictionary. */
const LZMA_OPTIONS = 64;

/** Raw LZMA2 with a dictionary of one block: the presets' own would take up to 674 MiB. */
function lzma(): Codec {
  const filter = ffi().struct({ id: 'uint64_t', options: 'void *' });
  ffi().alias('lzma_filter', filter);
  const preset = libraryOf('lzma').func('uint8_t lzma_lzma_preset(void *, uint32_t)');
  const head = 'lzma_filter *, void *, void *';
  const tail = 'size_t, void *, _Inout_ size_t *, size_t';
  const pack = threaded('lzma', `int lzma_raw_buffer_encode(${head}, ${tail})`);
  const unpack = threaded('lzma', `int lzma_raw_buffer_decode(${head}, _Inout_ size_t *, ${tail})`);
  const filters = Array.from({ length: 10 }, (_, level) => {
    const options = new Uint32Array(new ArrayBuffer(4 * LZMA_OPTIONS));
    preset(options, level);
    options[0] = PAGE;
    return [
      { id: LZMA2_FILTER, options },
      { id: LAST_FILTER, options: null },
    ];
  });
  const run = async (call: Call, target: Buffer, ...first: readonly unknown[]): Promise<number> => {
    const written = [0];
    return (await call(...first, target, written, target.length)) === 0 ? Number(written[0]) : 0;
  };
  return {
    pack: (source, target, level) => run(pack, target, filters[level], null, source, source.length),
    unpack: (source, target) => run(unpack, target, filters[0], null, source, [0], source.length),
  };
}

const makers = { zlib: nodeZlib, lz4, zstd, lzma };
const loaded = new Map<CodecName, Codec | undefined>();

/** Undefined if its library is not installed. */
export function codecOf(name: CodecName): Codec | undefined {
  if (!loaded.has(name)) {
    try {
      loaded.set(name, makers[name]());
    } catch {
      loaded.set(name, undefined);
    }
  }
  return loaded.get(name);
}

export const installedCodecs = (): readonly CodecName[] => CODEC_NAMES.filter((name) => codecOf(name));
