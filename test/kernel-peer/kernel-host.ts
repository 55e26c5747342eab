/** A real kernel DRBD 9 in a virtual machine, configured by drbdsetup alone. */
import fs from 'node:fs';
import path from 'node:path';
import { imageWithDrbd9 } from './vm/available';
import { type GuestImage } from './vm/guest-image';
import { Machine } from './vm/machine';
import { type Hardware } from './vm/qemu-arguments';

export interface KernelLab {
  readonly image: GuestImage;
}

/** The lab with the modules in UDRBD_KERNEL_MODULES, and how to declare a test that is skipped without it. */
export function onKernel(suite: string): { readonly lab: KernelLab | undefined; readonly test: jest.It } {
  const image = imageWithDrbd9(suite);
  return image === undefined ? { lab: undefined, test: test.skip } : { lab: { image }, test };
}

/** Debian's drbdsetup does not know --load-balance-paths. */
export const hasBalancingTransport = (): boolean =>
  ['drbd_transport_lb-tcp.ko', 'drbdsetup'].every((file) =>
    fs.existsSync(path.join(process.env.UDRBD_KERNEL_MODULES ?? '', file)),
  );

export class KernelHost {
  private constructor(
    private readonly lab: KernelLab,
    private readonly hardware: Hardware,
    /** The disk's image on this machine: what the guest's /dev/vda holds. */
    readonly disk: string,
    private machine: Machine,
  ) {}

  /** Boots a machine whose guest listens on `ports`, each forwarded from 127.0.0.1. */
  static async start(
    lab: KernelLab,
    name: string,
    disk: string,
    megabytes: number,
    ports: readonly number[],
  ): Promise<KernelHost> {
    fs.appendFileSync(disk, '');
    fs.truncateSync(disk, megabytes * 2 ** 20);
    const hardware = {
      name,
      disks: [disk],
      forwards: ports.map((port) => ({ outside: port, inside: port })),
    };
    return new KernelHost(lab, hardware, disk, await Machine.boot(lab.image, hardware));
  }
  async boot(): Promise<void> {
    this.machine = await Machine.boot(this.lab.image, this.hardware);
  }
  /** Output of a piece of shell that must succeed in the guest. */
  async sh(text: string): Promise<string> {
    const { status, stdout, stderr } = await this.machine.run(`set -e\n${text}`);
    if (status !== 0)
      throw new Error(`${this.hardware.name}: exit code ${status}\n${text}\n${stdout}${stderr}`);
    return stdout;
  }
  /** Exit status and output of a piece of shell in the guest. */
  async ask(text: string): Promise<{ readonly status: number; readonly output: string }> {
    const { status, stdout } = await this.machine.run(`exec 2>&1\n${text}`);
    return { status, output: stdout };
  }
  log(): Promise<string> {
    return this.sh('dmesg');
  }
  /** Power failure. */
  kill(): Promise<void> {
    return this.machine.powerOff();
  }
  stop(): Promise<void> {
    return this.machine.powerOff();
  }
  /** Pulls or plugs the network cable. */
  async link(state: 'up' | 'down'): Promise<void> {
    await this.machine.command(`set_link net ${state === 'up' ? 'on' : 'off'}`);
  }
  /** Freezes or thaws the whole machine. */
  async freeze(frozen: boolean): Promise<void> {
    await this.machine.command(frozen ? 'stop' : 'cont');
  }
}
