/** A virtual machine from power-on to power-off. It ends by itself when the test process does. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { type Duplex } from 'node:stream';
import { Running } from '../../running';
import { until } from '../../until';
import { Channel, type Framing } from './channel';
import { type BootImage } from './guest-image';
import { CONTROL_PORTS, type Hardware, MONITOR_FD, QEMU, qemuArguments } from './qemu-arguments';

const BOOT_MS = 200_000;
const SCRIPT_MS = 120_000;

export interface Answer {
  readonly status: number;
  readonly stdout: string;
  readonly stderr: string;
}

const agentAnswer: Framing<Answer> = (text) => {
  const [stdout = '', stderr = '', status = '', rest] = text.split('\0', 4);
  if (rest === undefined) return undefined;
  return [{ status: Number(status), stdout, stderr }, stdout.length + stderr.length + status.length + 3];
};

const monitorAnswer: Framing<string> = (text) => {
  const prompt = '\n(qemu) ';
  const at = text.indexOf(prompt);
  return at < 0 ? undefined : [text.slice(0, at), at + prompt.length];
};

export const asOneWord = (script: string): string =>
  `$'${script.replaceAll(/['\\]/g, '\\$&').replaceAll('\n', '\\n')}'`;

export class Machine {
  private readonly monitor: Channel<string>;
  private readonly idlePorts: Channel<Answer>[];

  /** QEMU's standard output is the guest's console. */
  private constructor(readonly qemu: Running) {
    const [monitor, ...ports] = qemu.child.stdio.slice(MONITOR_FD) as [Duplex, ...Duplex[]];
    this.monitor = new Channel(monitor, monitorAnswer);
    this.idlePorts = ports.map((port) => new Channel(port, agentAnswer));
  }

  static async boot(image: BootImage, hardware: Hardware): Promise<Machine> {
    const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-boot-'));
    const initramfs = path.join(folder, 'initramfs');
    fs.writeFileSync(initramfs, image.initramfs);
    const stdio = Array<'pipe'>(MONITOR_FD + 1 + CONTROL_PORTS).fill('pipe');
    const command = [QEMU, ...qemuArguments(hardware, image.kernel, initramfs)];
    const machine = new Machine(new Running(['setpriv', '--pdeathsig', 'KILL', ...command], { stdio }));
    try {
      const greetings = [machine.monitor, ...machine.idlePorts].map((channel) => channel.next());
      await machine.within(BOOT_MS, `boot of ${hardware.name}`, Promise.all(greetings));
      return machine;
    } catch (error) {
      await machine.powerOff();
      throw error;
    } finally {
      fs.rmSync(folder, { recursive: true });
    }
  }

  /** Runs a script of busybox's shell as root. */
  async run(script: string, ms = SCRIPT_MS): Promise<Answer> {
    let free: Channel<Answer> | undefined;
    await until('a free control port', () => (free = this.idlePorts.pop()) !== undefined, SCRIPT_MS);
    const port = free as Channel<Answer>;
    const answered = port.ask(asOneWord(script)).finally(() => this.idlePorts.push(port));
    return this.within(ms, script, answered);
  }
  /** A command of QEMU's monitor, such as `stop` or `set_link net off`. */
  command(line: string): Promise<string> {
    return this.within(SCRIPT_MS, line, this.monitor.ask(line));
  }
  /** The port on 127.0.0.1 that leads to this port of the guest. */
  async forwarded(inside: number): Promise<number> {
    const table = await this.command('info usernet');
    const port = new RegExp(`HOST_FORWARD.* 127\\.0\\.0\\.1 +(\\d+) +10\\.0\\.2\\.15 +${inside} `).exec(
      table,
    )?.[1];
    if (port === undefined) throw new Error(`port ${inside} is not forwarded:\n${table}`);
    return Number(port);
  }
  /** A power cut: nothing in the guest gets a warning. */
  async powerOff(): Promise<void> {
    this.qemu.child.kill('SIGKILL');
    await this.qemu.status;
  }

  private async within<T>(ms: number, what: string, work: Promise<T>): Promise<T> {
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(new Error(`no answer within ${ms / 1000} s`)), ms);
    });
    try {
      return await Promise.race([work, late]);
    } catch (error) {
      throw new Error(`${what}\n${String(error)}\n--- console\n${this.qemu.output.slice(-4000)}`, {
        cause: error,
      });
    } finally {
      clearTimeout(timer);
    }
  }
}
