/** What tests do to the hosts of a lab. A subclass sets the lab up and takes it down. */
import fs from 'node:fs';
import path from 'node:path';
import { daemonOf, holdsFiles } from '../../src/lab/daemons';
import { type Lab, loadLab } from '../../src/lab/lab';
import { deviceSocket, hostEnvironment, type LabHost } from '../../src/lab/lab-host';
import { NbdClient } from '../../src/lab/nbd-client';
import { type Answer, ask } from '../../src/lab/run-on-host';
import { until } from '../until';
import { runningPid } from '../../src/host-files/run-directory';
import { allWorkerFolders, workerFolderOf } from '../../src/host-files/worker-files';

/** A host, its name, or its index. */
export type Host = LabHost | string | number;

export const block = (fill: number): Buffer => Buffer.alloc(4096, fill);

/** Resolves when their sockets and locks are free. */
export async function killDaemons(pids: readonly number[]): Promise<void> {
  for (const pid of pids) process.kill(pid, 'SIGKILL');
  await until('the daemons are gone', () => !pids.some(holdsFiles));
}

export function untilMatches(wanted: RegExp, output: () => Promise<string>): Promise<void> {
  let last = '';
  return until(
    () => `${wanted} in: ${last}`,
    async () => wanted.test((last = await output())),
  );
}

export abstract class LabDriver {
  protected abstract readonly directory: string;
  private known: Lab | undefined;

  /** Read each time, since hosts come and go. After the lab's end, what it was. */
  get lab(): Lab {
    this.known = loadLab(this.directory) ?? this.known;
    if (this.known === undefined) throw new Error('the lab is not up');
    return this.known;
  }
  host(host: Host): LabHost {
    if (typeof host === 'object') return host;
    const found = this.lab.hosts.find(({ name }, index) => host === name || host === index);
    if (found === undefined) throw new Error(`no host ${host}`);
    return found;
  }
  env(host: Host): NodeJS.ProcessEnv {
    return hostEnvironment(this.host(host), this.lab.configFile);
  }
  /** The daemon's process id. */
  daemon(host: Host): number {
    const pid = daemonOf(this.host(host));
    if (pid === undefined) throw new Error(`${this.host(host).name} has no daemon`);
    return pid;
  }
  /** The process ids of all workers, the first one first. */
  workers(host: Host): number[] {
    return allWorkerFolders(this.host(host).runDirectory).flatMap((folder) => runningPid(folder) ?? []);
  }
  /** Kills the first worker, or that of a resource, and resolves when the next one serves. */
  async crash(host: Host, resource = ''): Promise<void> {
    const folder = workerFolderOf(this.host(host).runDirectory, resource);
    const pid = runningPid(folder) ?? this.daemon(host);
    await killDaemons([pid]);
    await until('the next worker', () => (runningPid(folder) ?? pid) !== pid);
  }
  editConfig(from: string | RegExp, to: string): void {
    const text = fs.readFileSync(this.lab.configFile, 'utf8');
    expect(text).toMatch(from);
    fs.writeFileSync(this.lab.configFile, text.replace(from, to));
  }

  ask(host: Host, ...words: readonly string[]): Promise<Answer> {
    return ask(this.host(host), this.lab.configFile, words);
  }
  /** Output of a command that must succeed. */
  async run(host: Host, ...words: readonly string[]): Promise<string> {
    return this.outputOf(await this.ask(host, ...words), host, words);
  }
  protected outputOf({ exitCode, stdout, stderr }: Answer, host: Host, words: readonly string[]): string {
    if (exitCode === 0) return stdout;
    const command = `${this.host(host).name}: ${words.join(' ')}`;
    throw new Error(`${command}: exit code ${exitCode}\n${stdout}${stderr}${this.logs()}`);
  }

  open(host: Host, minor = 0): Promise<NbdClient> {
    return NbdClient.open(deviceSocket(this.host(host), minor));
  }
  async withDevice<T>(host: Host, use: (device: NbdClient) => Promise<T>, minor = 0): Promise<T> {
    const device = await this.open(host, minor);
    return use(device).finally(() => device.close());
  }
  async write(host: Host, offset: number, data: Buffer, minor = 0): Promise<void> {
    await this.withDevice(host, (device) => device.write(offset, data), minor);
  }
  read(host: Host, offset: number, length: number, minor = 0): Promise<Buffer> {
    return this.withDevice(host, (device) => device.read(offset, length), minor);
  }

  log(host: Host): string {
    return fs.readFileSync(logFile(this.host(host)), 'utf8');
  }
  /** The last `lines` lines of every daemon. */
  logs(lines = 30): string {
    return (loadLab(this.directory)?.hosts ?? [])
      .filter((host) => fs.existsSync(logFile(host)))
      .map(({ name }) => `--- ${name}\n${this.log(name).trimEnd().split('\n').slice(-lines).join('\n')}\n`)
      .join('');
  }
  untilLogged(host: Host, what: RegExp): Promise<void> {
    return until(`${this.host(host).name} logs ${what}`, () => what.test(this.log(host)));
  }
}

const logFile = ({ runDirectory }: LabHost): string => path.join(runDirectory, 'drbdd.log');
