/** Command lines for a shell, here or over ssh. */
export const singleQuoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;

/** An argument as it has to be typed. */
export const shellWord = (text: string): string =>
  /^[\w@%+=:,./-]+$/.test(text) ? text : singleQuoted(text);

const SSH = 'ssh -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=10';

/** The program and arguments that run the shell command `remote` on a host. */
export function sshCommand(
  host: string,
  remote: string,
  env: NodeJS.ProcessEnv,
): readonly [string, ...string[]] {
  return ['/bin/sh', '-c', `exec ${env.UDRBD_SSH || SSH} -- "$@"`, 'ssh', host, remote];
}
