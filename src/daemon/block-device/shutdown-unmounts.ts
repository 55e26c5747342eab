/**
 * At a shutdown systemd keeps file systems that were mounted without `_netdev` until all services have ended, the daemon
 * too, which waits for its users: one would wait for the other. So the daemon unmounts them itself, as soon as
 * nobody has files open there.
 */
import fs from 'node:fs';
import { errorMessage } from '../../program/system-error';
import { type KernelDevice } from './kernel-device';
import { mountedDevices } from './mounted-devices';
import { runProgram } from './run-program';

/** Milliseconds between two attempts. */
const PAUSE = 500;

export async function isShuttingDown(): Promise<boolean> {
  // There if systemd is process 1.
  if (!fs.existsSync('/run/systemd/system')) return false;
  const state = await runProgram('systemctl', ['show', '--property=SystemState']).catch(() => '');
  return state.trim() === 'SystemState=stopping';
}

export class ShutdownUnmounts {
  private trying = false;
  private next = 0;

  /** Call it again and again; does nothing unless the machine is being shut down. Resolves with what `umount` has complained of. */
  async attempt(devices: readonly KernelDevice[]): Promise<string[]> {
    if (this.trying || performance.now() < this.next) return [];
    // The last one mounted may be in the way of the others.
    const points = mountedDevices('/proc/self').filter(({ device }) => devices.includes(device));
    if (points.length === 0) return [];
    this.trying = true;
    const complaints: string[] = [];
    for (const { point } of (await isShuttingDown()) ? points.reverse() : [])
      await runProgram('umount', ['--', point]).catch((error: unknown) =>
        complaints.push(errorMessage(error)),
      );
    this.trying = false;
    this.next = performance.now() + PAUSE;
    return complaints;
  }
}
