/** The disks of a healthy cluster have every flushed write, and are the same to the byte. */
import { type Cluster } from '../cluster/cluster';
import { type DiskMedium } from '../world/disk-medium';
import { replicas } from './health';
import { describeLack, type Ledger, missingBy } from './ledger';
import { sectorBytes } from './tagged-sectors';
import { type Node } from '../cluster/node';

type Report = (kind: 'lost-write' | 'disks-differ', text: string, where: string) => void;

const pageBytes = 4096;
const [left, right] = [new Uint8Array(pageBytes), new Uint8Array(pageBytes)];

/** The first sector that differs. Disks that were empty at first can differ only where they were written. */
function difference(
  one: DiskMedium,
  two: DiskMedium,
  length: number,
  hadGarbage: boolean,
): number | undefined {
  const pages = hadGarbage
    ? Array.from({ length: Math.ceil(length / pageBytes) }, (_, index) => index * pageBytes)
    : one.writtenPages(two).filter((offset) => offset < length);
  for (const offset of pages) {
    one.visible.read(offset, left);
    two.visible.read(offset, right);
    if (Buffer.compare(left, right) === 0) continue;
    const at = offset + left.findIndex((byte, index) => byte !== right[index]);
    if (at < length) return Math.floor(at / sectorBytes);
  }
  return undefined;
}

export function compareDisks(
  cluster: Cluster,
  ledger: Ledger,
  report: Report,
  disks: readonly Node[] = replicas(cluster),
): void {
  const [first] = disks;
  for (const node of disks) {
    const lacks = ledger.lacksOn(node);
    if (lacks[0] !== undefined) {
      const text = `${node.letter} is UpToDate and lacks flushed write ${missingBy(lacks)[0]?.id}`;
      report('lost-write', text, describeLack(lacks[0]));
    }
    if (first !== undefined && first !== node)
      for (const [volume, { medium }] of node.disks.entries()) {
        const other = first.disks[volume]?.medium;
        const length = Math.min(cluster.equalBelow, node.exports[volume]?.size ?? Infinity);
        const sector = other && difference(other, medium, length, cluster.garbage !== undefined);
        const text = `${first.letter} and ${node.letter} are UpToDate and differ`;
        if (sector !== undefined) report('disks-differ', text, `sector ${sector} of volume ${volume}`);
      }
  }
}
