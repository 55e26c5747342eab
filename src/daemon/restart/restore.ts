/** Sets resources up again from their records, after a crash or a reload. */
import { errorCodeText, isSuccess, stateCodeText } from '../../control/contract/codes';
import { type ControlReply, type ControlRequest } from '../../control/contract/requests';
import { applyActivityLogs } from './apply-logs';
import { type Parts } from './parts';
import { connectRequests, diskRequests, objectRequests, type ResourceRecord } from './resource-record';
import { Resumption } from './resumption';

/** Milliseconds. */
const APPLY_PATIENCE = 60_000;

export function refusalText(reply: ControlReply | undefined): string | undefined {
  if (reply === undefined) return 'no answer in time';
  const { code, infoTexts } = reply;
  if (isSuccess(code)) return undefined;
  return [errorCodeText(code) ?? stateCodeText(code) ?? `error ${code}`, ...infoTexts]
    .join('; ')
    .replaceAll('\n', ' ');
}

export class Restore {
  private readonly waiting = new Map<string, Resumption>();
  private readonly unsubscribe: () => void;
  readonly problems: string[] = [];

  /** From now on the resources are watched, whoever sets them up. */
  constructor(
    private readonly parts: Parts,
    records: readonly ResourceRecord[],
  ) {
    for (const record of records) this.waiting.set(record.snapshot.name, new Resumption(parts, record));
    this.unsubscribe = parts.host.subscribe(({ resource }) => this.waiting.get(resource)?.look());
  }

  cancel(resource: string): void {
    this.waiting.get(resource)?.cancel();
  }
  isWaiting(resource: string): boolean {
    return this.waiting.has(resource);
  }

  /**
   * `after` a reload the peers are Outdated, and a Primary is promoted before it connects, so that none of them is ever
   * promotable. After a crash it has to meet them first, and what a command has set up already is left alone.
   */
  async setUp(after: 'reload' | 'crash'): Promise<void> {
    const { host, log } = this.parts;
    const existing = new Set(host.resources.keys());
    const all = [...this.waiting.values()].filter(({ name }) => after === 'reload' || !existing.has(name));
    const devices = all.flatMap(({ record }) => record.snapshot.devices);
    const disks = devices.flatMap(
      ({ minor, disk }) => (host.minors.get(minor)?.backing === undefined && disk) || [],
    );
    const applied = disks.length === 0 ? undefined : applyActivityLogs(disks, APPLY_PATIENCE);
    // Where a reload was given up, some of it is still there.
    const ask = (name: string, requests: readonly ControlRequest[]): Promise<void> =>
      this.inTurn(name, requests, existing.has(name));
    await Promise.all(all.map(({ name, record }) => ask(name, objectRequests(record.snapshot))));
    const complaint = await applied;
    if (complaint !== undefined) log.write('error', `drbdd: apply-al: ${complaint}`);
    await Promise.all(
      all.map(async (resumption) => {
        const { name, record } = resumption;
        await ask(name, diskRequests(record.snapshot));
        if (after === 'reload') await resumption.promoteAfterReload();
        await ask(name, connectRequests(record.snapshot));
      }),
    );
  }
  private async inTurn(name: string, requests: readonly ControlRequest[], mayFail: boolean): Promise<void> {
    for (const request of requests) {
      const refusal = refusalText(await this.parts.ask(request));
      if (refusal !== undefined && !mayFail)
        this.complain(name, `${request.command} after the restart: ${refusal}`);
    }
  }
  private complain(name: string, text: string): void {
    this.problems.push(`${name}: ${text}`);
    this.parts.log.write('error', `drbd ${name}: ${text}`);
  }

  /** `deadline`: of performance.now(). `onDone` is called for each resource. */
  async finish(deadline: number, onDone: (resource: string) => void): Promise<void> {
    await Promise.all(
      [...this.waiting.values()].map(async (resumption) => {
        const { name } = resumption;
        const failure = await resumption.finish(deadline);
        if (failure === undefined)
          this.parts.log.write('notice', `drbd ${name}: Goes on after the restart of drbdd`);
        else this.complain(name, `Its users get I/O errors after the restart of drbdd: ${failure}`);
        this.waiting.delete(name);
        onDone(name);
      }),
    );
    this.unsubscribe();
  }
}
