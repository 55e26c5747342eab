/** What drbdadm has to know of a resource file that `udrbd init` wrote. */

/** Peers with a disk that the meta-data of `join` have room for: each takes 32 MiB a TiB. */
export const MAX_PEERS_OF_INIT = 7;

/** The note is in the head of the file; a file of many resources is not searched for each of them. */
export const hasNoteOfInit = (text: string): boolean => /#\W*udrbd:\W*revision\W/.test(text.slice(0, 8192));

const NOTE = /^[ \t]*#[ \t]*udrbd:[ \t]*(\S+)[ \t]*(.*)$/gm;

/** The parser of drbd.conf leaves comments as they are. */
export const withPlainSpaces = (text: string): string =>
  text.replace(/\p{Cf}/gu, '').replace(/\p{Zs}/gu, ' ');

export const notesIn = (text: string): readonly (readonly [key: string, value: string])[] =>
  [...withPlainSpaces(text).matchAll(NOTE)].map(([, key = '', value = '']) => [key, value.trim()]);
