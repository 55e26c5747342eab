/** Runs ordinary commands on the nodes: here, over ssh, or on a host of a lab. */
import { sameHost } from '../config/host-names';
import { runToEnd } from '../program/run-to-end';
import { shellWord, sshCommand } from '../program/shell';
import { printable } from '../drbdadm/why/why-text';
import { type Lab } from '../lab/lab';
import { hostEnvironment, programDirectory } from '../lab/lab-host';
import { say } from '../program/write-line';
import { ClusterError, ownName } from '../status/survey';

/** Milliseconds after which a command counts as hanging. */
const PATIENCE = 600_000;

export class NodeShell {
  constructor(readonly lab: Lab | undefined) {}

  /** What it prints. Throws ClusterError if it fails. */
  async ask(node: string, ...words: readonly string[]): Promise<string> {
    const { env } = process;
    const line = words.map(shellWord).join(' ');
    const host = this.lab?.hosts.find(({ name }) => name === node);
    const isHere = host !== undefined || sameHost(node, ownName());
    const remote = { drbdadm: env.UDRBD_REMOTE_DRBDADM, udrbd: env.UDRBD_REMOTE_UDRBD }[words[0] ?? ''];
    const command = isHere
      ? ['/bin/sh', '-c', line]
      : sshCommand(node, remote ? line.replace(/^\S+/, () => remote) : line, env);
    const own = { ...env, PATH: `${programDirectory()}:${env.PATH}:/usr/sbin:/sbin` };
    const { exitCode, stdout, stderr } = await runToEnd(command, {
      env: host === undefined ? own : hostEnvironment(host, this.lab?.configFile ?? ''),
      // Our own working directory must not keep a file system busy.
      cwd: isHere ? '/' : undefined,
      timeout: PATIENCE,
    });
    if (exitCode === 0) return stdout;
    throw new ClusterError(printable(`${node}: '${line}' failed:\n${stdout}${stderr}`.trim()));
  }

  /** For a command that changes something: it is printed first. */
  async run(node: string, ...words: readonly string[]): Promise<void> {
    say(1, printable(`${node}: + ${words.map(shellWord).join(' ')}`));
    await this.ask(node, ...words);
  }
}
