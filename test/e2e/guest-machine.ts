/** A small virtual machine for tests: Debian's cloud kernel, busybox and a script, on a disk that QEMU has over NBD. */
import { type ChildProcess, spawn } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { type BootImage } from '../kernel-peer/vm/guest-image';
import { QEMU } from '../kernel-peer/vm/qemu-arguments';

export class Guest {
  /** What the guest has written to its console. */
  console = '';
  /** What QEMU complained about. */
  complaints = '';
  private readonly child: ChildProcess;
  private readonly folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-guest-'));

  /** `disk`: options of QEMU's block driver nbd, as server.type=unix,server.path=SOCKET. */
  constructor(disk: string, image: BootImage) {
    const initrd = path.join(this.folder, 'initrd');
    fs.writeFileSync(initrd, image.initramfs);
    this.child = spawn(
      QEMU,
      [
        ...['-machine', 'pc,accel=tcg', '-m', '192', '-nodefaults', '-no-user-config', '-no-reboot'],
        ...['-display', 'none', '-serial', 'stdio'],
        ...['-kernel', image.kernel, '-initrd', initrd],
        ...['-append', 'console=ttyS0 quiet panic=-1 rdinit=/init'],
        ...['-blockdev', `driver=nbd,node-name=disk,${disk}`],
        ...['-device', 'virtio-blk-pci,drive=disk'],
      ],
      { stdio: ['ignore', 'pipe', 'pipe'] },
    );
    this.child.stdout?.setEncoding('latin1').on('data', (text: string) => (this.console += text));
    this.child.stderr?.setEncoding('utf8').on('data', (text: string) => (this.complaints += text));
  }
  get ended(): boolean {
    return this.child.exitCode !== null || this.child.signalCode !== null;
  }
  /** Pulls the plug. */
  async kill(): Promise<void> {
    const gone = new Promise((resolve) => this.child.once('close', resolve));
    if (!this.ended) {
      this.child.kill('SIGKILL');
      await gone;
    }
    fs.rmSync(this.folder, { recursive: true, force: true });
  }
}
