/** What is left of a lab for those who look at a failed job: configuration, logs, events with times, the last status. */
import fs from 'node:fs';
import path from 'node:path';
import { type Started, startProgram } from '../program/run-to-end';
import { hostState } from './daemons';
import { type Lab, LabError } from './lab';
import { hostEnvironment, type LabHost } from './lab-host';
import { labStatus } from './lab-status';
import { makeFolders } from './places';
import { secretsRemoved } from '../language/masked-secrets';

/** Milliseconds after which it is looked whether a host that was off is back. */
const LOOK_AGAIN = 100;

export class Recorder {
  private readonly listeners = new Map<string, Started>();
  private isOver = false;
  private timer: NodeJS.Timeout | undefined;

  constructor(private readonly directory: string) {
    try {
      makeFolders(directory);
      fs.accessSync(directory, fs.constants.W_OK);
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      throw new LabError(`Cannot save artifacts in ${directory}: ${reason}.`);
    }
  }
  begin(lab: Lab): void {
    fs.writeFileSync(
      path.join(this.directory, 'drbd.conf'),
      secretsRemoved(fs.readFileSync(lab.configFile, 'utf8')),
    );
    this.listen(lab);
    this.timer = setInterval(() => this.listen(lab), LOOK_AGAIN);
  }
  /** Events end with the daemon that sends them. */
  private listen(lab: Lab): void {
    for (const host of lab.hosts)
      if (!this.isOver && !this.listeners.has(host.name) && hostState(host) === 'up') this.follow(lab, host);
  }
  private follow(lab: Lab, host: LabHost): void {
    const file = fs.openSync(path.join(this.directory, `${host.name}.events`), 'a');
    const child = startProgram(['drbdsetup', 'events2', '--timestamps', 'all'], {
      env: hostEnvironment(host, lab.configFile),
      stdio: ['ignore', file, 'ignore'],
    });
    fs.closeSync(file);
    this.listeners.set(host.name, child);
    void child.ended.then(() => this.listeners.delete(host.name));
  }
  async end(lab: Lab): Promise<void> {
    this.isOver = true;
    clearInterval(this.timer);
    const status = JSON.stringify(await labStatus(lab), null, 2);
    fs.writeFileSync(path.join(this.directory, 'status.json'), `${status}\n`);
    for (const child of this.listeners.values()) child.kill();
    for (const { name, runDirectory } of lab.hosts) {
      const log = path.join(runDirectory, 'drbdd.log');
      if (fs.existsSync(log)) fs.copyFileSync(log, path.join(this.directory, `${name}.log`));
    }
  }
}
