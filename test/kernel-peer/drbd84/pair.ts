/** Debian's kernel with DRBD 8.4 on host alpha, and udrbd on host beta. The tests of one file share the machine. */
import { areInstalled } from '../../programs';
import { pause, until } from '../../until';
import { Cluster, DISK_BYTES, type Software } from '../cluster/cluster';
import { KiB, type Node, type Piece } from '../cluster/node';
import { imageWithDrbd84 } from '../vm/available';
import { type Options, resourceText } from './resource';

/** What internal meta-data leave of a disk. */
export const DATA_BYTES = DISK_BYTES - 40 * KiB;
const SCENARIO_MS = 600_000;
const DEFECTS = /ASSERT|BUG|Oops|WARNING:|ProtocolError|Invariant violated/;

/** With UDRBD_KERNEL_PAIR=1 a second kernel takes udrbd's place: what fails then is wrong in the test. */
const ON_BETA: Software = process.env.UDRBD_KERNEL_PAIR === '1' ? 'kernel' : 'udrbd';

export type Side = 'the kernel' | 'udrbd';
export const SIDES: readonly Side[] = ['the kernel', 'udrbd'];

export const piece = (label: string, offsetKiB: number, sizeKiB: number, volume = 0): Piece => ({
  label,
  offset: offsetKiB * KiB,
  bytes: sizeKiB * KiB,
  volume,
});

/** Each look costs processor time that the nodes need for what is awaited, so it does not look often. */
function untilMatch(what: string, look: () => Promise<string>, wanted: RegExp): Promise<void> {
  const matches = async (): Promise<boolean> => wanted.test(await look()) || pause(200).then(() => false);
  return until(`${what} ${wanted}`, matches, 120_000);
}

export const shows = (node: Node, wanted: RegExp): Promise<void> =>
  untilMatch(`${node.name} shows`, () => node.state(), wanted);

export const logs = (node: Node, wanted: RegExp): Promise<void> =>
  untilMatch(`${node.name} logs`, () => node.log(), wanted);

export class Pair {
  private volumes = [0];

  constructor(readonly cluster: Cluster) {}

  get kernel(): Node {
    return this.cluster.node('alpha');
  }
  get udrbd(): Node {
    return this.cluster.node('beta');
  }
  /** That side's node, then the other one. */
  from(side: Side): readonly [Node, Node] {
    return side === 'the kernel' ? [this.kernel, this.udrbd] : [this.udrbd, this.kernel];
  }
  async onBoth(action: string | ((node: Node) => Promise<unknown>)): Promise<void> {
    await Promise.all(
      this.from('the kernel').map((node) => (typeof action === 'string' ? node.sh(action) : action(node))),
    );
  }
  bothShow(wanted: RegExp): Promise<void> {
    return this.onBoth((node) => shows(node, wanted));
  }

  configure(options: Options): Promise<void> {
    return this.cluster.configure(resourceText(options));
  }
  /** Empty disks with new meta-data, and nothing up. */
  async created(options: Options = {}, onBeta = ON_BETA): Promise<void> {
    this.volumes = options.secondDisk === 'volume' ? [0, 1] : [0];
    this.cluster.network.repair();
    await Promise.all([this.cluster.start('alpha', 'kernel'), this.cluster.start('beta', onBeta)]);
    this.cluster.wipeDisks();
    await this.configure(options);
    await this.onBoth('drbdadm create-md --force r0');
  }
  /** Two Inconsistent Secondaries. */
  async connected(options: Options = {}, onBeta = ON_BETA): Promise<void> {
    await this.created(options, onBeta);
    await this.onBoth('drbdadm up r0');
    for (const volume of this.volumes)
      await this.bothShow(new RegExp(`${volume}: cs:Connected .* ds:Inconsistent/Inconsistent`));
  }
  /** Two UpToDate Secondaries with empty logs. */
  async ready(options: Options = {}, onBeta = ON_BETA): Promise<void> {
    await this.connected(options, onBeta);
    for (const volume of this.volumes)
      await this.kernel.sh(`drbdadm new-current-uuid --clear-bitmap r0/${volume}`);
    await this.inSync();
    await this.onBoth((node) => node.clearLog());
  }
  /** Starts a node again after its crash. */
  async revive(node: Node): Promise<void> {
    await this.cluster.start(node.name);
    await node.sh('drbdadm up r0');
  }
  /** Promotes a node, and waits until the other one knows. */
  async promote(side: Side): Promise<readonly [primary: Node, secondary: Node]> {
    const [primary, secondary] = this.from(side);
    await shows(primary, /ro:Secondary\/Secondary/);
    await primary.sh('drbdadm primary r0');
    await shows(secondary, /ro:Secondary\/Primary/);
    return [primary, secondary];
  }
  async cut(): Promise<void> {
    this.cluster.network.cut();
    await this.bothShow(/cs:(WFConnection|Unconnected)/);
  }

  async inSync(): Promise<void> {
    for (const volume of this.volumes)
      await this.bothShow(new RegExp(`${volume}: cs:Connected .* ds:UpToDate/UpToDate.*\n.* oos:0\\b`));
  }
  /** Waits for the end of a resync towards `target`. Its size in KiB is the kernel's word. */
  async resyncTo(target: Node): Promise<number> {
    await logs(this.kernel, /Resync done/);
    await this.inSync();
    const [, role, size] =
      /Began resync as Sync(\w+) \(will sync (\d+) KB/.exec(await this.kernel.log()) ?? [];
    expect(role).toBe(target === this.kernel ? 'Target' : 'Source');
    return Number(size);
  }
  /** Both disks have the same data, and these pieces among them. */
  expectEqualDisks(pieces: readonly Piece[], bytes = DATA_BYTES): void {
    for (const node of this.from('the kernel'))
      expect({ [`missing on ${node.name}`]: pieces.filter((one) => !node.holds(one)) }).toEqual({
        [`missing on ${node.name}`]: [],
      });
    for (const volume of this.volumes) {
      const [its, ours] = [this.kernel.stored(0, bytes, volume), this.udrbd.stored(0, bytes, volume)];
      const firstDifference = its.equals(ours) ? undefined : its.findIndex((byte, at) => byte !== ours[at]);
      expect(firstDifference).toBeUndefined();
    }
  }
  /** So equal disks are the work of replication, not of a resync. */
  async expectNoReconnect(): Promise<void> {
    expect(await this.kernel.log()).not.toMatch(/Connection closed|Began resync/);
  }
}

type Scenario = (name: string, play: (pair: Pair) => Promise<void>) => void;

/** How a file declares its tests. A failure shows both logs, and the next test gets a new machine. */
export function withDrbd84(...programs: readonly string[]): Scenario {
  const image = areInstalled(...programs) ? imageWithDrbd84() : undefined;
  if (image === undefined) return (name) => test.skip(name, () => undefined);
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await Cluster.create(image, ['alpha', 'beta']);
  });
  afterAll(() => cluster.end());
  async function played(play: (pair: Pair) => Promise<void>): Promise<void> {
    const pair = new Pair(cluster);
    try {
      await play(pair);
      await pair.onBoth(async (node) => expect(await node.log()).not.toMatch(DEFECTS));
    } catch (error) {
      const explained = await cluster.explained(error);
      await cluster.crashAll();
      cluster.wipeDisks();
      throw explained;
    }
  }
  return (name, play) => test(name, () => played(play), SCENARIO_MS);
}
