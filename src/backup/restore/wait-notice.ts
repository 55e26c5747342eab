/** Says why a restore does not go on. */
import { type ResourceSnapshot } from '../../contract/snapshot';
import { drbdadm } from '../../diagnosis/commands';
import { say } from '../../program/write-line';
import { type Subject } from '../../command/subject';
import { type Input } from './image-source';

/** Milliseconds without progress. */
const PATIENCE = 4000;

function suspension(resource: ResourceSnapshot | undefined): string | undefined {
  if (resource?.info.suspNoData === true) return 'it has no access to UpToDate data';
  if (resource?.info.suspQuorum === true) return 'it has no quorum';
  if (resource?.info.suspFencing === true) return 'a peer is being fenced';
  return resource?.info.suspUser === true ? 'suspend-io was run' : undefined;
}

export class WaitNotice {
  private told: string | undefined;
  private hasProgressed = false;

  constructor(
    private readonly subject: Subject,
    private readonly stream: Input | undefined,
  ) {}

  readonly onProgress = (): void => {
    this.hasProgressed = true;
  };
  async during<Result>(work: () => Promise<Result>): Promise<Result> {
    const timer = setInterval(() => void this.look(), PATIENCE);
    return work().finally(() => clearInterval(timer));
  }
  private async look(): Promise<void> {
    const { hasProgressed, subject, stream } = this;
    const { name } = subject.resource;
    this.hasProgressed = false;
    if (hasProgressed) return void (this.told = undefined);
    const silence = new Promise<[]>((resolve) => setTimeout(() => resolve([]), PATIENCE / 2).unref());
    const [resource] = await Promise.race([subject.control.dump(name).catch(() => []), silence]);
    const cause = suspension(resource);
    const advice = `see '${drbdadm('why', name)}'`;
    const reason =
      cause === undefined && stream?.isWaiting === true
        ? `${stream.name} delivers nothing`
        : `${cause === undefined ? `${name} does not complete its requests` : `I/O of ${name} is suspended, because ${cause}`}: ${advice}`;
    if (reason !== this.told) say(2, `The restore waits: ${(this.told = reason)}.`);
  }
}
