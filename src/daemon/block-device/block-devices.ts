/**
 * The block devices of a host. They follow the engine's devices, one step after the other for each minor, and the
 * answers to requests wait for them: when `drbdadm up` returns the nodes are there, when `down` returns they are gone.
 */
import { type BlockDeviceFacts, type MissingBlockDevice } from '../../contract/refusals';
import { type ControlReply, type ControlRequest } from '../../contract/requests';
import { type ExportedDevice, type ExportListener } from '../../engine/application-io';
import { type Log } from '../../engine/ports';
import { OpenEvents } from '../../system/open-events';
import { type InputQueue } from '../network/input-queue';
import { type BlockDeviceSettings, type BlockDriver } from './block-device-settings';
import { type DeviceUse } from './device-use';
import { HolderWatch } from './holder-watch';
import { keptName } from './front-end';
import { type Holder, usersAmong } from './holders';
import { inTime, SEARCH_PATIENCE } from './in-time';
import { type SupervisorLink } from '../restart/supervisor-link';
import { type DeviceContext, type DeviceFacts, type KeptBlockDevice, ServedDevice } from './served-device';
import { deviceFile, removeKeptDevice, removeStaleDevices } from './stale-devices';
import { SuspendAndFreeze } from './suspend-and-freeze';
import { failGivenUp } from './ublk-block-device';

/** Milliseconds that a request or its answer waits for block devices at most. */
const PATIENCE = 10_000;

/** Requests that an opener may stand in the way of. */
const usersMatter = (request: ControlRequest): boolean =>
  ['secondary', 'down', 'detach', 'del-minor', 'disconnect', 'primary'].includes(request.command);

export type InheritedBlockDevice = KeptBlockDevice & { readonly fd: number };

export class BlockDevices implements ExportListener {
  private readonly served = new Map<number, ServedDevice>();
  /** Of an earlier daemon; their requests wait in the kernel. `device`: the engine's, once it is there. */
  private readonly inherited = new Map<number, { kept: InheritedBlockDevice; device?: ExportedDevice }>();
  /** Minors on their way out; a new device of the same number waits for them. */
  private readonly leaving = new Map<number, Promise<void>>();
  private readonly context: DeviceContext;
  private readonly watch: HolderWatch;
  readonly freezes: SuspendAndFreeze;
  /** Of new devices. One that is inherited keeps its own. */
  private readonly driver: BlockDriver;
  private steps = 0;
  private cleaning = false;
  private held = false;
  private toldOfOldKernel = false;
  private readonly stepWaiters: (() => void)[] = [];

  /** `onChanged`: what `survivor` says of a minor has changed. */
  constructor(
    private readonly runDirectory: string,
    { deviceDirectory, driver }: BlockDeviceSettings,
    queue: InputQueue,
    log: Log,
    facts: DeviceFacts,
    supervisor: SupervisorLink,
    onChanged: (minor: number) => void,
  ) {
    const { services } = supervisor;
    this.driver = driver;
    this.freezes = new SuspendAndFreeze({ facts, services, log });
    this.watch = new HolderWatch(
      () => (this.held ? [] : [...this.served.values()]),
      queue,
      facts.openCount,
      services,
    );
    this.context = {
      deviceDirectory,
      queue,
      log,
      facts,
      services,
      kept: supervisor,
      onChanged,
      deviceCount: () => this.served.size,
      openEvents: new OpenEvents(),
      track: (work) => this.track(work),
      onUseChanged: ({ device }) => {
        this.watch.lookSoon();
        if (!this.held) onChanged(device.minor);
      },
      onNodeClosed: () => this.watch.lookAfterClose(),
    };
  }

  /** Removes what an earlier daemon has left, but for what was inherited. Requests that come meanwhile wait. */
  async removeStale(isOurs: (minor: number) => boolean): Promise<void> {
    const kept = [...this.inherited.values()].map(({ kept: { file } }) => file);
    this.cleaning = true;
    this.freezes.thawAll();
    const removal = removeStaleDevices(this.runDirectory, this.context.deviceDirectory, kept, isOurs).then(
      (problems) => {
        this.complain(problems);
        this.cleaning = false;
      },
    );
    this.track(removal);
    await removal;
  }
  private complain(problems: readonly string[]): void {
    for (const problem of problems)
      this.context.log.write('warning', `cleaning up the block devices of an earlier daemon: ${problem}`);
  }

  onDeviceAppeared(device: ExportedDevice): void {
    const inherited = this.inherited.get(device.minor);
    if (inherited === undefined)
      this.serve(device, deviceFile(this.runDirectory, device.minor), this.driver).start();
    else inherited.device = device;
  }
  private serve(device: ExportedDevice, file: string, driver: BlockDriver): ServedDevice {
    const after = this.leaving.get(device.minor) ?? Promise.resolve();
    const served = new ServedDevice(device, file, driver, this.context, after);
    this.served.set(device.minor, served);
    return served;
  }
  onDeviceResized({ minor }: ExportedDevice): void {
    if (!this.held) this.served.get(minor)?.resized();
  }
  onDeviceGone({ minor }: ExportedDevice): void {
    delete this.inherited.get(minor)?.device;
    const served = this.served.get(minor);
    if (served === undefined) return;
    this.served.delete(minor);
    this.freezes.follow(served);
    served.end();
    this.leave(minor, served.chain);
  }
  private leave(minor: number, work: Promise<void>): void {
    this.leaving.set(minor, work);
    void work.then(() => {
      if (this.leaving.get(minor) === work) this.leaving.delete(minor);
    });
  }
  /** The state or the options of the minor's resource have changed. */
  onStateChanged(minor: number): void {
    const served = this.served.get(minor);
    if (this.held || served === undefined) return;
    served.followState();
    this.freezes.follow(served);
  }

  private track(work: Promise<void>): void {
    this.steps++;
    void work.finally(() => {
      if (--this.steps > 0) return;
      for (const waiter of this.stepWaiters.splice(0)) waiter();
    });
  }
  /** Calls `action` when no step is under way, at once if none is. */
  private whenSettled(action: () => void): void {
    if (this.steps === 0) {
      action();
      return;
    }
    let done = false;
    const once = (): void => {
      if (done) return;
      done = true;
      clearTimeout(timer);
      action();
    };
    const timer = setTimeout(once, PATIENCE);
    this.stepWaiters.push(once);
  }
  settled(): Promise<void> {
    return new Promise((resolve) => this.whenSettled(resolve));
  }

  /** Lets `handle` handle a request when openers are known as they are, and holds its answer until nodes are. */
  attend(
    request: ControlRequest,
    respond: (reply: ControlReply) => void,
    handle: (respond: (reply: ControlReply) => void) => void,
  ): void {
    const go = (): void => handle((reply) => this.whenSettled(() => respond(reply)));
    if (this.cleaning) this.whenSettled(() => this.attend(request, respond, handle));
    else if (usersMatter(request)) this.refresh(this.concerned(request), go);
    else if (request.command === 'resume-io') this.withFileSystems('resume', request.minor, respond, handle);
    else if (request.command === 'suspend-io' && request.bdevFreeze !== false)
      this.withFileSystems('suspend', request.minor, respond, handle);
    else go();
  }
  private withFileSystems(
    action: 'suspend' | 'resume',
    minor: number,
    respond: (reply: ControlReply) => void,
    handle: (respond: (reply: ControlReply) => void) => void,
  ): void {
    const resource = this.served.get(minor)?.device.resourceName ?? '';
    void this.freezes[action](resource, this.volumesOf(resource), () => new Promise(handle)).then((reply) =>
      this.whenSettled(() => respond(reply)),
    );
  }
  private volumesOf(resource: string | undefined): ServedDevice[] {
    return [...this.served.values()].filter(({ device }) => device.resourceName === resource);
  }
  /** A search costs time for every process and device of the machine. No opener can keep a resource from being promoted. */
  private concerned(request: ControlRequest): ServedDevice[] {
    const volumes = this.volumesOf(
      'resource' in request ? request.resource : this.served.get(request.minor)?.device.resourceName,
    );
    return request.command === 'primary' ? volumes.filter(({ seemsUsed }) => seemsUsed) : volumes;
  }
  /** The resource's openers as they are at this moment; then `action`, when the engine has taken notice. */
  refreshOpeners(resource: string, action: () => void): void {
    this.refresh(this.volumesOf(resource), action);
  }
  private refresh(devices: readonly ServedDevice[], action: () => void): void {
    if (devices.length === 0) action();
    else void this.watch.refresh(devices).then(action);
  }

  putBackNodes(): void {
    for (const served of this.served.values()) served.putBackNode();
  }

  facts(minor: number): BlockDeviceFacts | undefined {
    const served = this.served.get(minor);
    if (served?.block.device === undefined) return undefined;
    const { node, driver, block, device } = served;
    return { node: node.path, driver, ...(block.size < device.size && { growsWhenClosed: true }) };
  }

  missing(minor: number): MissingBlockDevice | undefined {
    const served = this.served.get(minor);
    return served?.failure === undefined
      ? undefined
      : { node: served.node.path, reason: served.failure, hasFailed: true };
  }

  /** Who uses the devices at this moment. */
  async uses(): Promise<readonly DeviceUse[]> {
    const all = [...this.served.values()];
    if (all.length === 0) return [];
    const devices = all.map(({ block }) => block.device ?? -1);
    const found = await inTime<Holder[][]>(this.context.services.findHolders(devices), [], SEARCH_PATIENCE);
    return all.flatMap(({ block: { device: kernelDevice }, device, node, requests, holder }, index) => {
      if (kernelDevice === undefined) return [];
      const seen = usersAmong(found[index] ?? (holder && [holder]));
      // While it is open the watch has not yet heard from the kernel that nobody claims it.
      const holders = seen.length === 0 && requests.isOpen && holder?.pid === 0 ? [holder] : seen;
      const busy = !requests.isQuiet || (holders.length === 0 && requests.isWritable);
      return [{ device, node: node.path, kernelDevice, holders, requests: requests.taken, busy }];
    });
  }

  /** At the end: nothing is left behind, not even if the engine still has devices. */
  async closeAll(): Promise<void> {
    for (const { device } of [...this.served.values()]) this.onDeviceGone(device);
    for (const minor of [...this.inherited.keys()]) this.abandon(minor);
    await this.settled();
  }

  // --- from one daemon to the next

  /** What outlives a crash, on a kernel that can send requests again. */
  survivor(minor: number): KeptBlockDevice | undefined {
    const served = this.served.get(minor);
    const kept = served?.describe();
    if (served?.block.canResend === true) return kept;
    if (kept?.use === undefined) return undefined;
    if (!this.toldOfOldKernel)
      this.context.log.write(
        'notice',
        'drbdd: open block devices survive a crash of the daemon only on Linux 6.9 or newer',
      );
    this.toldOfOldKernel = true;
    return undefined;
  }
  /** No further request is read until `release` or `giveUp`. */
  async hold(): Promise<void> {
    this.held = true;
    await this.watch.idle();
    await this.settled();
    for (const { block } of this.served.values()) block.hold(true);
  }
  /** A minor that still has requests under way. */
  busyMinor(): number | undefined {
    return [...this.served.values()].find(({ requests }) => !requests.isQuiet)?.device.minor;
  }
  release(): void {
    if (!this.held) return;
    this.held = false;
    for (const served of this.served.values()) {
      served.block.hold(false);
      served.resized();
    }
    this.watch.lookSoon();
  }
  /** The engine's devices can go afterwards; the block devices stay, and their requests wait. */
  giveUp(): readonly InheritedBlockDevice[] {
    const all = [...this.served.values()];
    this.served.clear();
    const inherited = all.flatMap((served) => {
      const kept = served.describe();
      const fd = served.giveUp();
      if (kept === undefined || fd === undefined) return [];
      this.inherited.set(kept.minor, { kept: { ...kept, fd }, device: served.device });
      return [{ ...kept, fd }];
    });
    this.held = false;
    return inherited;
  }
  /** Before the engine has these minors. Each waits for `resume` or `abandon`. */
  inherit(devices: readonly InheritedBlockDevice[]): void {
    for (const kept of devices) this.inherited.set(kept.minor, { kept });
  }
  resume(minor: number): void {
    const { kept, device } = this.inherited.get(minor) ?? {};
    if (kept === undefined || device === undefined) return this.abandon(minor);
    this.inherited.delete(minor);
    this.serve(device, kept.file, kept.ublk === undefined ? 'loop' : 'ublk').adopt(kept, kept.fd);
  }
  /** Its users get I/O errors; the minor gets a new block device. */
  abandon(minor: number): void {
    const { kept, device } = this.inherited.get(minor) ?? {};
    if (kept === undefined) return;
    this.inherited.delete(minor);
    this.context.kept.drop(keptName(minor));
    failGivenUp(kept.file);
    const removal = removeKeptDevice(kept, this.context.deviceDirectory).then((problems) =>
      this.complain(problems),
    );
    this.track(removal);
    this.leave(minor, removal);
    if (device !== undefined) this.onDeviceAppeared(device);
  }
}
