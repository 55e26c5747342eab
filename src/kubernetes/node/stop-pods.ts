/**
 * Pods outlive the kubelet and the container runtime, and systemd ends them only after all services. So at a shutdown the daemon's
 * unit first ends those that use its devices: otherwise the daemon would wait for them in vain, and their I/O would fail.
 */
import fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { blockDeviceAt } from '../../system/device-files';
import { readMounts } from '../../system/mount-table';
import { say } from '../node-facts';
import { isShuttingDown } from './systemd-service';

/** Milliseconds: Kubernetes's usual grace period, and between two looks. */
const [GRACE, LOOK] = [30_000, 200];

/** A process may end at any time. */
function orElse<Value>(read: () => Value, otherwise: Value): Value {
  try {
    return read();
  } catch {
    return otherwise;
  }
}

/** `numbers`: MAJOR:MINOR of the devices. Btrfs shows a number of its own, so the name of the source counts too. */
function usesDevice(proc: string, numbers: ReadonlySet<string | undefined>): boolean {
  return (
    readMounts(proc).some(({ device, source }) => numbers.has(device) || /^\/dev\/drbd\d+$/.test(source)) ||
    fs.readdirSync(`${proc}/fd`).some((fd) => numbers.has(blockDeviceAt(`${proc}/fd/${fd}`)))
  );
}

function usersInPods(): number[] {
  const nodes = fs.readdirSync('/dev').filter((name) => /^drbd\d+$/.test(name));
  const numbers = new Set(nodes.flatMap((name) => blockDeviceAt(`/dev/${name}`) ?? []));
  const isUser = (proc: string): boolean =>
    fs.readFileSync(`${proc}/cgroup`, 'utf8').includes('kubepods') && usesDevice(proc, numbers);
  return fs
    .readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name) && orElse(() => isUser(`/proc/${name}`), false))
    .map(Number);
}

function signalUsers(signal: NodeJS.Signals): void {
  const users = usersInPods();
  if (users.length > 0) say(`Sending ${signal} to ${users.length} processes of pods that use DRBD devices`);
  for (const pid of users) orElse(() => process.kill(pid, signal), true);
}

/** Does nothing unless the machine is being shut down. */
export async function stopPods(): Promise<void> {
  if (!isShuttingDown()) return;
  signalUsers('SIGTERM');
  const deadline = performance.now() + GRACE;
  while (usersInPods().length > 0 && performance.now() < deadline) await pause(LOOK);
  signalUsers('SIGKILL');
}
