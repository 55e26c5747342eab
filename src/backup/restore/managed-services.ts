/** `restore --stop-services`: the resource's services under Pacemaker, by the names that `udrbd init` gives them. */
import { setTimeout as pause } from 'node:timers/promises';
import { Role } from '../../contract/states';
import { say } from '../../program/write-line';
import { ask, run } from '../../command/programs';
import { SetupError } from '../../command/setup-error';
import { type Subject } from '../../command/subject';
import { whyBanned } from '../../diagnosis/cib';

/** Milliseconds. */
const PATIENCE = 300_000;

async function becomes(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  for (const deadline = performance.now() + PATIENCE; !(await condition()); await pause(200))
    if (performance.now() > deadline)
      throw new SetupError(`${what} within ${PATIENCE / 60_000} minutes: see 'crm_mon -1'`);
}

export class ManagedServices {
  readonly group: string;
  private readonly clone: string;
  /** Not after an interrupted restore, for one. */
  readonly wereRunning: boolean;
  /** The node that the clone was moved to. */
  private movedTo: string | undefined;

  constructor(private readonly subject: Subject) {
    const { name } = subject.resource;
    [this.group, this.clone] = [`services-${name}`, `clone-${name}`];
    if (ask('crm_resource', '--resource', this.group, '--query-xml') === undefined)
      throw new SetupError(
        `--stop-services needs Pacemaker with the group ${this.group}, and this node has none. Stop what uses ${name} yourself, and restore without it`,
      );
    this.wereRunning =
      ask(
        'crm_resource',
        '--resource',
        this.group,
        '--meta',
        '--get-parameter',
        'target-role',
      )?.toLowerCase() !== 'stopped';
  }

  private setTarget(role: 'Started' | 'Stopped'): void {
    run(
      'crm_resource',
      '--resource',
      this.group,
      '--meta',
      '--set-parameter',
      'target-role',
      '--parameter-value',
      role,
    );
    run('crm_resource', '--wait', `--timeout=${PATIENCE / 1000}s`);
  }
  private async isPrimary(): Promise<boolean> {
    const { control, resource } = this.subject;
    return (await control.dump(resource.name))[0]?.info.role === Role.Primary;
  }

  /** Afterwards this node is Primary. */
  async stop(): Promise<void> {
    const node = ask('crm_node', '--name') ?? this.subject.host;
    const ban = whyBanned(ask('cibadmin', '--query', '--scope=constraints') ?? '', this.clone, node);
    if (ban !== undefined && !(await this.isPrimary())) throw new SetupError(ban);
    this.setTarget('Stopped');
    if (await this.isPrimary()) return;
    this.movedTo = node;
    run('crm_resource', '--move', '--promoted', '--resource', this.clone, '--node', node);
    await becomes(`Pacemaker has not promoted ${node}`, () => this.isPrimary());
  }
  /** Whatever happens: the constraint of the move would prevent a fail-over. */
  release(): void {
    // Without a node, it would also clear the administrator's bans on all others.
    if (this.movedTo !== undefined)
      run('crm_resource', '--clear', '--resource', this.clone, '--node', this.movedTo);
    this.movedTo = undefined;
  }
  start(): void {
    this.setTarget('Started');
    // Only now, so that the services start where the restore has run.
    this.release();
    const status = ask('crm_resource', '--resource', this.group, '--locate', '--quiet');
    const stopped = /<resource [^>]*active="false"/.test(
      ask('crm_mon', '--output-as=xml', '--inactive', `--resource=${this.group}`) ?? '',
    );
    if (!status || stopped) throw new SetupError(`${this.group} has not started: see 'crm_mon -1'`);
    say(1, `${this.group} runs on ${status}.`);
  }
}
