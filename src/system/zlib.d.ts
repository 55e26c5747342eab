/** Node 26.15 has it, and @types/node 26.6 does not. */
declare module 'node:zlib' {
  function crc32c(data: string | NodeJS.ArrayBufferView, value?: number): number;
}
