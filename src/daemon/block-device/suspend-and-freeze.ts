/**
 * `suspend-io` freezes the file systems of all volumes of the resource first: afterwards none could be written back. They stay frozen
 * for as long as that suspension lasts on a Primary.
 */
import { ErrorCode, isSuccess } from '../../contract/codes';
import { type ControlReply } from '../../contract/requests';
import { errorMessage } from '../../program/system-error';
import { isMapperSuspended } from '../disk/disk-geometry';
import { inTime, SEARCH_PATIENCE } from './in-time';
import { type KernelDevice } from './kernel-device';
import { type DeviceContext, type ServedDevice } from './served-device';

/** Milliseconds for a freeze or a thaw; less than drbdadm waits. */
const PATIENCE = 100_000;
const LATE = `it has taken more than ${PATIENCE / 1000} s`;

/** Has the engine handle the request. */
type Ask = () => Promise<ControlReply>;
interface Attempt {
  readonly resource: string;
  isCancelled: boolean;
  stopWaiting?: () => void;
}

const failure = (text: string): ControlReply => ({ code: ErrorCode.InvalidRequest, infoTexts: [text] });
/** Undefined if it succeeds. */
const problemOf = (work: Promise<unknown>): Promise<string | undefined> =>
  inTime(
    work.then(() => undefined, errorMessage),
    LATE,
    PATIENCE,
  );

export class SuspendAndFreeze {
  /** Those that may be frozen, with the kernel's device at that time. */
  private readonly frozen = new Map<ServedDevice, KernelDevice>();
  private readonly attempts = new Set<Attempt>();

  constructor(private readonly context: Pick<DeviceContext, 'facts' | 'services' | 'log'>) {}

  /** `volumes`: of one resource. */
  async suspend(resource: string, volumes: readonly ServedDevice[], ask: Ask): Promise<ControlReply> {
    const attempt: Attempt = { resource, isCancelled: false };
    this.attempts.add(attempt);
    const cancelled = new Promise<void>((resolve) => (attempt.stopWaiting = resolve));
    const frozen = Promise.all(volumes.map((served) => this.freeze(served, attempt)));
    const problem = await problemOf(Promise.race([frozen, cancelled]));
    const reason = attempt.isCancelled ? 'resume-io was run meanwhile' : problem;
    attempt.isCancelled = true;
    const reply =
      reason === undefined
        ? await ask()
        : failure(
            `Cannot freeze the file system of ${resource}: ${reason}. --bdev-freeze=no suspends I/O without that.`,
          );
    this.attempts.delete(attempt);
    for (const served of volumes) this.follow(served);
    return reply;
  }
  private async freeze(served: ServedDevice, attempt: Attempt): Promise<void> {
    const { facts, services } = this.context;
    const { device } = served.block;
    if (device === undefined) return;
    const [holders = []] = await services.findHolders([device]);
    const mounts = holders.filter(({ mountPoint, write }) => mountPoint !== undefined && write);
    if (attempt.isCancelled) return;
    const suspension = facts.suspension(served.device.minor);
    if (suspension !== undefined) {
      // Under any other suspension, an earlier command's freeze may still be waiting.
      if (mounts.length === 0 || (suspension === 'primary-by-user' && this.frozen.has(served))) return;
      throw new Error('its I/O is suspended already');
    }
    if (mounts.length > 0) {
      this.frozen.set(served, device);
      if (await services.freeze(device, mounts)) return;
    }
    // A raw device, or a file system that is mounted out of sight or cannot be frozen.
    if (!(await services.flushPageCache(device))) throw new Error('its page cache was not written back');
  }

  async resume(resource: string, volumes: readonly ServedDevice[], ask: Ask): Promise<ControlReply> {
    for (const attempt of this.attempts) {
      if (attempt.resource !== resource) continue;
      attempt.isCancelled = true;
      attempt.stopWaiting?.();
    }
    const reply = await ask();
    const open = volumes.filter((served) => served.requests.isOpen || this.frozen.has(served));
    if (!isSuccess(reply.code) || open.length === 0) return reply;
    // Also what an earlier worker has frozen.
    const thawed = this.thaw(open);
    if (open.some(({ device }) => this.context.facts.suspension(device.minor) !== undefined)) return reply;
    // A thaw writes. LINSTOR resumes the LUKS or cache device below only after this command has succeeded.
    const disk = await inTime(this.suspendedDisk(volumes), undefined, SEARCH_PATIENCE);
    if (disk !== undefined) {
      const note = `${disk} is suspended: writes and the thaw of a file system wait for 'dmsetup resume'.`;
      return { ...reply, infoTexts: [...reply.infoTexts, note] };
    }
    const problem = await problemOf(thawed);
    return problem === undefined
      ? reply
      : failure(
          `I/O is resumed, but the file system of ${resource} is not thawed: ${problem}. Try 'fsfreeze --unfreeze'.`,
        );
  }
  private async suspendedDisk(volumes: readonly ServedDevice[]): Promise<string | undefined> {
    for (const disk of new Set(volumes.flatMap(({ device }) => this.context.facts.disks(device.minor))))
      if (await isMapperSuspended(disk)) return disk;
    return undefined;
  }

  /** The state of its resource has changed, or it is gone. */
  follow(served: ServedDevice): void {
    if (!this.frozen.has(served)) return;
    const { minor, resourceName } = served.device;
    const isAttempted = [...this.attempts].some(({ resource }) => resource === resourceName);
    if (!isAttempted && this.context.facts.suspension(minor) !== 'primary-by-user') void this.thaw([served]);
  }
  /** For a daemon that starts or is about to end. Nothing waits for it: suspended I/O may hold it up. */
  thawAll(): void {
    this.frozen.clear();
    // The supervisor may have ended already.
    this.context.services.thaw().catch(() => undefined);
  }
  private thaw(volumes: readonly ServedDevice[]): Promise<void> {
    const { services, log } = this.context;
    const devices = volumes.flatMap((served) => this.frozen.get(served) ?? served.block.device ?? []);
    for (const served of volumes) this.frozen.delete(served);
    const thawed = services.thaw(devices);
    thawed.catch((error: unknown) =>
      log.write('error', `drbdd cannot thaw a file system: ${errorMessage(error)}`),
    );
    return thawed;
  }
}
