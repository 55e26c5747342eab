/** The commands that advice names. They are pasted into a shell, so a name stays one argument whatever it contains. */
import { shellWord } from '../program/shell';

const commandOf =
  (tool: string) =>
  (...words: readonly (string | number)[]): string =>
    [tool, ...words.map((word) => shellWord(String(word)))].join(' ');

export const drbdadm = commandOf('drbdadm');
export const drbdsetup = commandOf('drbdsetup');
export const udrbd = commandOf('udrbd');

/** A connection without a name was not made from a configuration file, and drbdadm cannot address it. */
export const onConnection = (
  resource: string,
  { name, peerNodeId }: { readonly name: string; readonly peerNodeId: number },
  command: 'connect' | 'disconnect',
  ...flags: readonly string[]
): string =>
  name === ''
    ? drbdsetup(command, resource, peerNodeId, ...flags)
    : drbdadm(command, ...flags, `${resource}:${name}`);

/** Each one runs only if the one before has succeeded. */
export const inTurn = (...commands: readonly string[]): string => commands.join(' && ');
