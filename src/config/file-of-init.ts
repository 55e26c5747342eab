/** What drbdadm has to know of a resource file that `udrbd init` wrote. */

/** Peers with a disk that the meta-data of `join` have room for: each takes 32 MiB a TiB. */
export const MAX_PEERS_OF_INIT = 7;

/** The note is in the head of the file; a file of many resources is not searched for each of them. */
export const hasNoteOfInit = (text: string): boolean => /#\W*udrbd:\W*revision\W/.test(text.slice(0, 8192));
