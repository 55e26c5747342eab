/**
 * What a daemon that is asked to end does about devices in use: it says who uses them, has written what is still kept
 * above them, and waits for their users to go. It goes on without that only after a stated time, or when asked again.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { ControlError } from '../../program/control-error';
import { errorMessage } from '../../program/system-error';
import { type ExportedDevice } from '../../engine/application-io';
import { type Log } from '../../engine/ports';
import { type DeviceUse, usersOf } from '../block-device/device-use';
import { type Services } from '../supervisor/services';

/** Seconds to wait for users, unless UDRBD_STOP_WAIT says otherwise. */
const USUAL_WAIT = 60;
const LONGEST_WAIT = 86_400;
/** Milliseconds between two looks. */
const LOOK = 100;
/** Milliseconds after which `onWaiting` is called again. */
export const REMIND = 20_000;
/** Milliseconds without a request after which writing back counts as stuck: peers that do not answer are gone by then. */
const STUCK = 15_000;
/** Milliseconds for the last writing back, before users lose their devices. */
const LAST_WRITE_BACK = 10_000;

export interface UsedDevices {
  /** Block devices, with whoever has them open. */
  blockDevices(): Promise<readonly DeviceUse[]>;
  readonly services: Services;
  /** Of each NBD client that has written what it has not flushed. */
  unflushed(): readonly ExportedDevice[];
}
export interface Parting {
  /** Milliseconds to wait for users. */
  readonly wait: number;
  /** Aborted: whoever wants the daemon to end does not want to wait. */
  readonly hurry: AbortSignal;
  readonly log: Log;
  /** For whoever wants to know what the daemon is doing; called now and then. */
  readonly onWaiting: (text: string) => void;
}

/** Milliseconds; `text` is UDRBD_STOP_WAIT. */
export function readStopWait(text: string | undefined): number {
  if (!text) return USUAL_WAIT * 1000;
  if (!/^\d{1,5}$/.test(text) || Number(text) > LONGEST_WAIT)
    throw new ControlError('not-permitted', `UDRBD_STOP_WAIT is not 0 to ${LONGEST_WAIT} seconds: ${text}`);
  return Number(text) * 1000;
}

/** Resolves when nobody uses a device any more, or is waited for. */
export async function afterLastUsers(devices: UsedDevices, parting: Parting): Promise<void> {
  const { log, hurry, wait } = parting;
  const began = performance.now();
  const activity = new Activity();
  const { services } = devices;
  let writing: Promise<void> | undefined;
  const unmount = unmounter(services, log);
  let told = '';
  let reminded = began;
  for (;;) {
    const uses = await devices.blockDevices();
    activity.look(uses);
    const users = describe(uses, activity, devices.unflushed());
    if (users === '') {
      if (told !== '') log.write('info', 'drbdd: nobody uses its devices any more');
      return;
    }
    const now = performance.now();
    const text = `waits up to ${wait / 1000} s for users of its devices: ${users}`;
    if (users !== told) log.write('warning', `drbdd ${text}`);
    if (users !== told || now - reminded > REMIND) {
      reminded = now;
      parting.onWaiting(text);
    }
    told = users;
    unmount(uses);
    writing ??= writeAll(uses, services).then(() => activity.allWritten());
    const late = now - began >= wait && !activity.isWritingBack;
    if (hurry.aborted || late) break;
    await pause(LOOK, undefined, { signal: hurry }).catch(() => undefined);
  }
  const reason = hurry.aborted ? 'a second stop signal arrived' : `${wait / 1000} s have passed`;
  log.write('error', `drbdd takes devices from their users, since ${reason}: ${told}`);
  await atMost(LAST_WRITE_BACK, writeAll(await devices.blockDevices(), services));
}

/** It is tried again and again, and each reason for a failure is logged once. */
function unmounter(services: Services, log: Parting['log']): (uses: readonly DeviceUse[]) => void {
  const logged = new Set<string>();
  const complain = (complaints: readonly string[]): void => {
    for (const complaint of complaints.filter((one) => !logged.has(one))) {
      logged.add(complaint);
      log.write('warning', `drbdd cannot unmount for the shutdown yet: ${complaint}`);
    }
  };
  return (uses) =>
    void services
      .unmountAtShutdown(uses.map(({ kernelDevice }) => kernelDevice))
      .then(complain, (error: unknown) => complain([errorMessage(error)]));
}

function describe(
  uses: readonly DeviceUse[],
  activity: Activity,
  unflushed: readonly ExportedDevice[],
): string {
  const ofBlockDevices = uses.flatMap((use) => {
    const users = usersOf(use);
    if (users.length === 0 && activity.isAt(use)) users.push('requests under way');
    return users.length === 0 ? [] : [`${nameOf(use.device)} (${use.node}): ${users.join(', ')}`];
  });
  const clients = [...new Set(unflushed)].map(
    (device) => `${nameOf(device)}: an NBD client that has not flushed what it wrote`,
  );
  return [...ofBlockDevices, ...clients].join('; ');
}
const nameOf = ({ resourceName, volume }: ExportedDevice): string => `${resourceName}/${volume}`;

async function writeAll(uses: readonly DeviceUse[], services: Services): Promise<void> {
  const used = uses.filter((use) => usersOf(use).length > 0);
  await Promise.allSettled(
    used.map(({ kernelDevice, holders }) => services.writeBack(kernelDevice, holders)),
  );
}
async function atMost(ms: number, action: Promise<void>): Promise<void> {
  const limit = new AbortController();
  await Promise.race([action, pause(ms, undefined, { signal: limit.signal }).catch(() => undefined)]);
  limit.abort();
}

/** Which devices get requests: some file systems are not to be seen any more while they are being unmounted. */
class Activity {
  private readonly counts = new Map<DeviceUse['device'], number>();
  private readonly active = new Set<DeviceUse['device']>();
  private last = performance.now();
  private written = false;

  look(uses: readonly DeviceUse[]): void {
    this.active.clear();
    for (const { device, requests, busy } of uses) {
      const before = this.counts.get(device) ?? requests;
      this.counts.set(device, requests);
      if (requests !== before) this.last = performance.now();
      if (busy || requests !== before) this.active.add(device);
    }
  }
  isAt({ device }: DeviceUse): boolean {
    return this.active.has(device);
  }
  allWritten(): void {
    this.written = true;
  }
  /** What is kept above the devices is on its way: that is not cut off. */
  get isWritingBack(): boolean {
    return !this.written && performance.now() - this.last < STUCK;
  }
}
