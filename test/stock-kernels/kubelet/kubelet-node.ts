/** A guest that is a node of Kubernetes with cgroup v2 only. Its kubelet runs static pods; /dev/vdb is empty. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { Cpio } from '../../kernel-peer/vm/cpio';
import { type BootImage, STOCK_KERNELS } from '../../kernel-peer/vm/guest-image';
import { asOneWord, Machine } from '../../kernel-peer/vm/machine';
import { inLoadOrder } from '../../kernel-peer/vm/modules';
import { fileOf, unpacked } from '../../kernel-peer/vm/packages';
import { here } from '../../kubernetes/cluster/cluster';
import { PATIENCE } from '../lvm-pair';

/** The node has to load all others by itself. */
const BOOT_MODULES = ['virtio_pci', 'virtio_blk', 'virtio_net', 'virtio_console', 'crc32c_generic', 'ext4'];
const PATH = '/opt/udrbd/current/bin:/usr/sbin:/usr/bin';
const LOGS = 'tail -n 12 /var/log/kubelet.log /var/log/pods/*/*/* /run/udrbd/drbdd.log; dmesg | tail';

type Kind = 'systemd' | 'plain';
interface NodeImage extends BootImage {
  readonly modules: string;
}

export function nodeImage(): NodeImage {
  const kernel = unpacked(STOCK_KERNELS['6.12']);
  const modules = fileOf(kernel, 'lib/modules');
  const archive = new Cpio();
  archive.file('init', fs.readFileSync(`${__dirname}/init`));
  archive.file('agent', fs.readFileSync(`${__dirname}/../../kernel-peer/vm/guest/agent`));
  archive.file('bin/busybox', fs.readFileSync(fileOf(unpacked('busybox-static'), 'bin/busybox')));
  const ordered = inLoadOrder([modules], BOOT_MODULES);
  for (const [name, module] of ordered) archive.file(`modules/${name}.ko`, module);
  archive.file('modules/order', [...ordered.keys()].join(' '));
  return {
    kernel: fileOf(kernel, `boot/vmlinuz-${fs.readdirSync(modules)[0]}`),
    initramfs: archive.end(),
    modules,
  };
}

export class KubeletNode {
  private constructor(
    private machine: Machine,
    private readonly powerOn: () => Promise<Machine>,
    private readonly folder: string,
  ) {}

  static async boot(image: NodeImage, kind: Kind): Promise<KubeletNode> {
    const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-kubelet-'));
    await here('"$@"', `${__dirname}/make-disk.sh`, kind, folder, image.modules, process.execPath);
    await here('truncate -s 256M "$1"', `${folder}/pool.img`);
    const disks = [`${folder}/root.img`, `${folder}/pool.img`];
    const powerOn = (): Promise<Machine> =>
      Machine.boot(image, { name: kind, disks, forwards: [], hostFiles: true, countsInstructions: true });
    return new KubeletNode(await powerOn(), powerOn, folder);
  }

  /** The output of a script of bash that has to succeed. */
  async run(script: string): Promise<string> {
    const onNode = (text: string): string =>
      `chroot /proc/1/root /bin/bash -c ${asOneWord(`PATH=${PATH}; ${text}`)}`;
    const { status, stdout, stderr } = await this.machine.run(onNode(`set -eu\n${script}`), PATIENCE);
    if (status === 0) return stdout.trim();
    const logs = await this.machine.run(onNode(LOGS));
    throw new Error(`${script}\nexit ${status}\n${stdout}${stderr}${logs.stdout}`);
  }
  /** For two minutes of the guest's clock. */
  async until(condition: string): Promise<void> {
    await this.run(`until { ${condition}; } &>/dev/null; do [ $SECONDS -lt 120 ]; sleep 1; done`);
  }
  /** Creates or replaces a pod. `spec`: YAML, indented or on one line. */
  async putPod(name: string, spec: string): Promise<void> {
    const pod = `apiVersion: v1\nkind: Pod\nmetadata: {name: ${name}}\nspec: ${spec}`;
    await this.run(`echo ${asOneWord(pod)} >/etc/pod.new; mv /etc/pod.new /etc/pods/${name}`);
  }
  /** Only with systemd. */
  async reboot(): Promise<void> {
    await this.run('systemctl reboot --no-block');
    await this.machine.qemu.status;
    this.machine = await this.powerOn();
  }
  async end(): Promise<void> {
    await this.machine.powerOff();
    fs.rmSync(this.folder, { recursive: true });
  }
}
