/**
 * Hosts on which either the kernel module or udrbd runs, on the same disks and with the same drbd.conf. A configuration
 * gives them the addresses 10.0.0.1:7789, 10.0.0.2:7789 and so on; each node gets the addresses that work for it.
 */
import { randomInt } from 'node:crypto';
import fs from 'node:fs';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { type GuestImage } from '../vm/guest-image';
import { KernelNode } from './kernel-node';
import { Network } from './network';
import { type Address, MiB, type Node } from './node';
import { UdrbdNode } from './udrbd-node';

export type Software = 'kernel' | 'udrbd';
export const DISK_BYTES = 16 * MiB;

interface Host {
  readonly name: string;
  readonly nodes: Readonly<Record<Software, Node>>;
  /** By the peer's index: the relay that this host connects to. */
  readonly relays: Readonly<Record<Software, Address[]>>;
  software: Software;
}

/** They differ, because udrbd derives missing node ids from them. */
const loopback = (index: number): string => `127.0.84.${index + 1}`;
const written = ({ host, port }: Address): string => `${host}:${port}`;

/** Below the ports of outgoing connections, so that none takes it while the daemon is down. */
async function unusedAddress(host: string): Promise<Address> {
  for (;;) {
    const address = { host, port: randomInt(20_000, 32_000) };
    const server = net.createServer();
    const isFree = await new Promise((resolve) =>
      server.on('error', () => resolve(false)).listen(address, () => server.close(() => resolve(true))),
    );
    if (isFree) return address;
  }
}

export class Cluster {
  readonly network = new Network();
  private readonly folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-kernel-'));
  private readonly hosts: Host[] = [];
  private configuration = '';

  /** Nothing runs yet. */
  static async create(image: GuestImage, names: readonly string[]): Promise<Cluster> {
    const cluster = new Cluster();
    for (const name of names) await cluster.addHost(name, image, names.length);
    for (const from of names.keys()) for (const to of names.keys()) await cluster.addRelays(from, to);
    cluster.wipeDisks();
    return cluster;
  }
  async end(): Promise<void> {
    await this.crashAll();
    await this.network.close();
    fs.rmSync(this.folder, { recursive: true, force: true });
  }
  async crashAll(): Promise<void> {
    for (const { nodes } of this.hosts) await Promise.all([nodes.kernel.crash(), nodes.udrbd.crash()]);
  }

  node(name: string): Node {
    const { nodes, software } = this.host(name);
    return nodes[software];
  }
  /** From now on this software runs on the host, with the host's configuration and no resource up. */
  async start(name: string, software = this.host(name).software): Promise<Node> {
    const host = this.host(name);
    if (host.software !== software) await this.node(name).crash();
    host.software = software;
    await this.node(name).start();
    if (this.configuration !== '') await this.node(name).configure(this.configurationOf(host));
    return this.node(name);
  }
  async configure(text: string, names = this.hosts.map(({ name }) => name)): Promise<void> {
    this.configuration = text;
    await Promise.all(names.map((name) => this.node(name).configure(this.configurationOf(this.host(name)))));
  }
  wipeDisks(): void {
    for (const disk of this.hosts.flatMap(({ nodes }) => nodes.kernel.disks)) {
      fs.writeFileSync(disk, '');
      fs.truncateSync(disk, DISK_BYTES);
    }
  }
  /** The error, with what the nodes say. */
  async explained(error: unknown): Promise<Error> {
    const reports = this.hosts.map(async ({ name, software }) => {
      const node = this.node(name);
      const said = async (): Promise<string> =>
        `${await node.state()}${(await node.log()).split('\n').slice(-70).join('\n')}`;
      return `--- ${name} (${software})\n${await said().catch(String)}`;
    });
    const explained = error instanceof Error ? error : new Error(String(error));
    return new Error([explained.stack, ...(await Promise.all(reports))].join('\n'));
  }

  private host(name: string): Host {
    const host = this.hosts.find((one) => one.name === name);
    if (host === undefined) throw new Error(`no host ${name}`);
    return host;
  }
  private async addHost(name: string, image: GuestImage, hosts: number): Promise<void> {
    const disks = ['vda', 'vdb'].map((disk) => path.join(this.folder, `${name}-${disk}.img`));
    const addresses: Address[] = [];
    while (addresses.length < hosts) addresses.push(await unusedAddress(loopback(this.hosts.length)));
    const nodes = {
      kernel: new KernelNode(name, disks, image),
      udrbd: new UdrbdNode(name, disks, path.join(this.folder, name), addresses, image.globalCommon),
    };
    this.hosts.push({ name, nodes, relays: { kernel: [], udrbd: [] }, software: 'kernel' });
  }
  private async addRelays(from: number, to: number): Promise<void> {
    const [source, target] = [this.hosts[from], this.hosts[to]];
    if (source === undefined || target === undefined || from === to) return;
    const route = () => ({ to: this.node(target.name).outsideAddress(from), from: loopback(from) });
    source.relays.udrbd[to] = await this.network.relay(loopback(to), route);
    source.relays.kernel[to] = { ...(await this.network.relay('127.0.0.1', route)), host: '10.0.2.2' };
  }
  /** With more than two hosts, a mesh becomes this host's connections, each with addresses of its own. */
  private configurationOf(host: Host): string {
    const own = this.hosts.indexOf(host);
    const node = this.node(host.name);
    const peers = [...this.hosts.entries()].filter(
      ([index]) => index !== own && this.configuration.includes(`10.0.0.${index + 1}:7789`),
    );
    const ends = (peer: number): readonly string[] =>
      [node.ownAddress(peer), host.relays[host.software][peer] as Address].map(written);
    const connections = peers.map(([peer, { name }]) => {
      const [here, there] = ends(peer);
      return `connection { host ${host.name} address ${here}; host ${name} address ${there}; }`;
    });
    const mesh = /connection-mesh \{[^}]*\}/;
    if (mesh.test(this.configuration))
      return this.configuration
        .replace(mesh, connections.join('\n'))
        .replaceAll(/address +10\.0\.0\.\d:7789;/g, '');
    const peer = peers[0]?.[0] ?? own;
    const [here = '', there = ''] = ends(peer);
    return this.configuration
      .replaceAll(`10.0.0.${own + 1}:7789`, here)
      .replaceAll(`10.0.0.${peer + 1}:7789`, there);
  }
}
