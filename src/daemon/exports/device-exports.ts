/**
 * Exports of the devices in the run directory: `drbdN.sock` for each minor, `by-res/RESOURCE/VOLUME.sock` links to it;
 * and, when asked for, all of them on one TCP port.
 */
import fs from 'node:fs';
import path from 'node:path';
import { socketPath } from '../../host-files/run-directory';
import { errorMessage } from '../../program/system-error';
import { type ExportedDevice, type ExportListener } from '../../engine/application-io';
import { type Log } from '../../engine/ports';
import { type InputQueue } from '../network/input-queue';
import { type BlockDevices, type InheritedBlockDevice } from '../block-device/block-devices';
import { AllDevices, SingleDevice } from '../nbd/device-directory';
import { type KeptSocket, NbdServer } from '../nbd/nbd-server';
import { type NetworkSettings, warningOf, whyNotServed } from '../nbd/network-settings';
import { type OwnDevices } from '../disk/device-at';
import { type KeptDescriptors } from '../restart/supervisor-link';
import { inSharedFolder } from '../shared-folders';

/** Milliseconds that the daemon's end waits for requests in flight. Suspended I/O never ends. */
const LAST_REQUESTS = 2000;

export const exportSocketName = (minor: number): string => `drbd${minor}.sock`;
/** The name under which the supervisor keeps that socket: after a crash, clients that connect again wait there. */
export const listenerName = (minor: number): string => `nbd/${minor}`;
const linkName = ({ resourceName, volume }: ExportedDevice): string =>
  path.join('by-res', resourceName, `${volume}.sock`);

/** Empty if another worker has just removed the link. */
function targetOf(link: string): string {
  try {
    return fs.readlinkSync(link);
  } catch {
    return '';
  }
}

interface Export {
  readonly device: ExportedDevice;
  readonly server: NbdServer;
  /** Full path of the symbolic link. */
  readonly link: string;
}

/** What one daemon leaves to the next of its exports. */
export interface KeptExports {
  readonly sockets: readonly (KeptSocket & { readonly minor: number })[];
  readonly blockDevices: readonly InheritedBlockDevice[];
}

export class DeviceExports implements ExportListener {
  private readonly exports = new Map<number, Export>();
  /** Of an earlier daemon; their clients wait. `device`: the engine's, once it is there. */
  private readonly inherited = new Map<number, { kept: KeptSocket; device?: ExportedDevice }>();
  private network: NbdServer | undefined;
  private networkSettings: NetworkSettings | undefined;

  constructor(
    private readonly directory: string,
    private readonly queue: InputQueue,
    private readonly log: Log,
    private readonly blockDevices: BlockDevices | undefined,
    private readonly kept: KeptDescriptors,
  ) {}

  /** Serves all devices on a TCP address. */
  listenTcp(settings: NetworkSettings): void {
    const refusal = whyNotServed(settings);
    if (refusal !== undefined) return this.log.write('error', `drbd: ${refusal}`);
    this.networkSettings = settings;
    const { host, port, readOnly, allowed, tls } = settings;
    const warning = warningOf(settings);
    if (warning !== undefined) this.log.write('warning', `drbd: ${warning}`);
    const onRefused = (client: string, reason: string): void =>
      this.log.write('warning', `drbd: NBD client ${client} refused: ${reason}`);
    const complain = (reason: string): void =>
      this.log.write('error', `drbd: cannot serve NBD on ${host}:${port} yet: ${reason}`);
    const devices = new AllDevices(() => [...this.exports.values()].map(({ device }) => device), readOnly);
    this.network = new NbdServer(this.queue, this.queue, devices, complain);
    this.network.listenTcp(host, port, { allowed, tls, onRefused });
  }

  /** What is exported, for those of this host that use it as a disk. */
  ownDevices(nodeDirectory: string): OwnDevices<ExportedDevice> {
    return {
      device: (minor) => this.exports.get(minor)?.device,
      devices: () => [...this.exports.values()].map(({ device }) => device),
      nodeDirectory,
    };
  }

  /** Removes what an earlier worker has left of these minors, but for what was inherited. */
  async removeStale(isOurs: (minor: number) => boolean): Promise<void> {
    const isStale = (socket: string): boolean => {
      const minor = Number(/(?:^|\/)(?:drbd|backup)(\d+)\.sock$/.exec(socket)?.[1] ?? NaN);
      return minor >= 0 && isOurs(minor) && !this.inherited.has(minor);
    };
    for (const name of fs.readdirSync(this.directory).filter(isStale))
      fs.rmSync(path.join(this.directory, name), { force: true });
    for (const name of fs.globSync('by-res/*/*.sock', { cwd: this.directory })) {
      const link = path.join(this.directory, name);
      if (isStale(targetOf(link))) this.removeLink(link);
    }
    await this.blockDevices?.removeStale(isOurs);
  }

  onDeviceAppeared(device: ExportedDevice): void {
    this.endExport(device);
    this.blockDevices?.onDeviceAppeared(device);
    const inherited = this.inherited.get(device.minor);
    if (inherited === undefined) this.serve(device);
    else inherited.device = device;
  }
  private serve(device: ExportedDevice, kept?: KeptSocket): void {
    const name = exportSocketName(device.minor);
    const link = path.join(this.directory, linkName(device));
    const complain = (reason: string): void =>
      this.log.write('error', `drbd ${device.resourceName}: cannot export minor ${device.minor}: ${reason}`);
    const server = new NbdServer(this.queue, this.queue, new SingleDevice(device), complain);
    try {
      if (kept === undefined) server.listenUnix(socketPath(this.directory, name));
      else server.adopt(socketPath(this.directory, name), kept);
      if (server.listener !== undefined) this.kept.keep(listenerName(device.minor), server.listener);
      inSharedFolder(() => fs.mkdirSync(path.dirname(link), { recursive: true, mode: 0o700 }));
      const isThere = fs.lstatSync(link, { throwIfNoEntry: false }) !== undefined;
      if (isThere && kept === undefined) fs.rmSync(link, { force: true });
      if (!isThere || kept === undefined) fs.symlinkSync(path.join('..', '..', name), link);
    } catch (error) {
      complain(errorMessage(error));
    }
    this.exports.set(device.minor, { device, server, link });
  }
  /** The old name may soon be another resource's. */
  followRenames(): void {
    for (const [minor, present] of this.exports) {
      const link = path.join(this.directory, linkName(present.device));
      if (link === present.link) continue;
      this.removeLink(present.link);
      this.exports.set(minor, { ...present, link });
      try {
        inSharedFolder(() => fs.mkdirSync(path.dirname(link), { recursive: true, mode: 0o700 }));
        fs.symlinkSync(path.join('..', '..', exportSocketName(minor)), link);
      } catch (error) {
        this.log.write(
          'error',
          `drbd ${present.device.resourceName}: cannot create ${link}: ${errorMessage(error)}`,
        );
      }
    }
  }
  onDeviceResized(device: ExportedDevice): void {
    // NBD clients learn a size when they connect; connections look at the size as it is.
    this.blockDevices?.onDeviceResized(device);
  }
  onDeviceGone(device: ExportedDevice): void {
    delete this.inherited.get(device.minor)?.device;
    this.endExport(device);
    this.blockDevices?.onDeviceGone(device);
  }
  private endExport(device: ExportedDevice): void {
    const present = this.exports.get(device.minor);
    if (present === undefined) return;
    this.exports.delete(device.minor);
    this.kept.drop(listenerName(device.minor));
    present.server.close();
    this.removeLink(present.link);
  }
  private removeLink(link: string): void {
    fs.rmSync(link, { force: true });
    for (const folder of [path.dirname(link), path.join(this.directory, 'by-res')]) {
      try {
        fs.rmdirSync(folder);
      } catch {
        // Others are still in there.
      }
    }
  }
  /** For each NBD client that has written what it has not flushed, the device. */
  unflushedDevices(): readonly ExportedDevice[] {
    const servers = [...this.exports.values()].map(({ server }) => server);
    if (this.network !== undefined) servers.push(this.network);
    return servers.flatMap((server) => server.unflushedDevices());
  }
  /**
   * Ends the NBD exports; block devices go with their devices. Resolves when the requests in flight are answered, so that
   * the devices can be demoted without force.
   */
  async closeAll(): Promise<void> {
    const servers = [...this.servers, ...(this.network ? [this.network] : [])];
    this.network?.close();
    for (const { device } of [...this.exports.values()]) this.endExport(device);
    const deadline = performance.now() + LAST_REQUESTS;
    while (servers.some(({ hasConnections }) => hasConnections) && performance.now() < deadline)
      await new Promise((resolve) => setTimeout(resolve, 5));
  }

  // --- from one daemon to the next

  private get servers(): readonly NbdServer[] {
    return [...this.exports.values()].map(({ server }) => server);
  }
  /** New clients wait in the kernel until `release`. */
  stopAccepting(): void {
    for (const server of this.servers) server.stopAccepting();
  }
  get isNegotiating(): boolean {
    return this.servers.some((server) => server.isNegotiating);
  }
  /** No further request is begun. Clients over TCP cannot be handed over: they are disconnected. */
  async hold(): Promise<void> {
    await this.blockDevices?.hold();
    for (const server of this.servers) server.hold();
    this.network?.close();
  }
  whatIsBusy(): string | undefined {
    const minor =
      this.blockDevices?.busyMinor() ?? [...this.exports].find(([, { server }]) => !server.isAtRest)?.[0];
    if (minor !== undefined) return `I/O on minor ${minor} does not complete`;
    return (this.network?.users ?? 0) > 0 ? 'I/O of an NBD client over TCP does not complete' : undefined;
  }
  release(): void {
    this.blockDevices?.release();
    for (const server of this.servers) server.release();
    if (this.network?.isClosed === true && this.networkSettings !== undefined)
      this.listenTcp(this.networkSettings);
  }
  /** Of exports that are held and have no I/O in flight. They count as inherited afterwards. */
  giveUp(): KeptExports {
    const sockets = [...this.exports].flatMap(([minor, { server, device }]) => {
      const kept = server.giveUp();
      if (kept !== undefined) this.inherited.set(minor, { kept, device });
      return kept === undefined ? [] : [{ ...kept, minor }];
    });
    this.exports.clear();
    return { sockets, blockDevices: this.blockDevices?.giveUp() ?? [] };
  }
  /** Before the engine has these minors. Each waits for `resume` or `abandon`. */
  inherit({ sockets, blockDevices }: KeptExports): void {
    for (const kept of sockets) this.inherited.set(kept.minor, { kept });
    this.blockDevices?.inherit(blockDevices);
  }
  resume(minor: number): void {
    const { kept, device } = this.inherited.get(minor) ?? {};
    this.blockDevices?.resume(minor);
    if (kept === undefined || device === undefined) return this.abandon(minor);
    this.inherited.delete(minor);
    this.serve(device, kept);
  }
  /** Its users get errors. */
  abandon(minor: number): void {
    const { kept, device } = this.inherited.get(minor) ?? {};
    this.blockDevices?.abandon(minor);
    if (kept === undefined) return;
    this.inherited.delete(minor);
    this.kept.drop(listenerName(minor));
    for (const fd of [kept.listener, ...kept.clients.map((client) => client.fd)]) fs.closeSync(fd);
    fs.rmSync(path.join(this.directory, exportSocketName(minor)), { force: true });
    if (device !== undefined) this.serve(device);
  }
}
