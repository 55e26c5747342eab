import { recognise, recogniseWords, sectorBytes, sectorsPerBlock } from '../model/tagged-sectors';
import { type Position, type WriteRecord } from '../model/write-history';
import { type CheckedNode } from './checked-node';
import { Violation } from '../cluster/violation';

const chunk = 65536;
const blockBytes = new Uint8Array(sectorsPerBlock * sectorBytes);
const blockWords = new Int32Array(blockBytes.buffer);

/** Every sector that was ever written holds what a disk at `position` may hold. */
export function checkMedium(node: CheckedNode, position: Position, when: string): void {
  if (node.cluster.positions.diverged) return;
  const wrong = contradiction(node, position);
  if (wrong !== undefined) throw new Violation(`the disk of ${node.name} ${when}: ${wrong}`);
}
/** A flush has completed: what it covers would survive a loss of power at this moment. */
export function checkFlushed(node: CheckedNode, position: Position): void {
  if (node.cluster.positions.diverged) return;
  const { medium } = node.disk;
  const wrong = contradiction(node, position, (offset, into) => medium.readStable(offset, into));
  if (wrong !== undefined) throw new Violation(`flushed, and not on the disk of ${node.name}: ${wrong}`);
}
export const holdsAll = (node: CheckedNode, position: Position): boolean =>
  contradiction(node, position) === undefined;

function contradiction(
  node: CheckedNode,
  position: Position,
  read = (offset: number, into: Uint8Array): void => node.disk.medium.visible.read(offset, into),
): string | undefined {
  const { history } = node.cluster;
  let held = -1;
  for (const sector of history.sectors()) {
    const index = sector % sectorsPerBlock;
    if (held !== sector - index) read((held = sector - index) * sectorBytes, blockBytes);
    const content = recogniseWords(blockWords, index, sector);
    const wrong = history.contradiction(position, history.now, sector, content);
    if (wrong !== undefined) return wrong;
  }
  return undefined;
}

/** Every sector of the write is there. */
export function holdsWrite({ disk }: CheckedNode, { id, zero, firstSector, sectors }: WriteRecord): boolean {
  const bytes = disk.medium.readNow(firstSector * sectorBytes, sectors * sectorBytes);
  for (let i = 0; i < sectors; i++) {
    const content = recognise(bytes, i, firstSector + i);
    if (zero ? content.kind !== 'zeros' : content.kind !== 'written' || content.write !== id) return false;
  }
  return true;
}

/** Has `node` set the bit of a block of the write for `peer`? */
export function isOutOfSync(
  node: CheckedNode,
  peer: CheckedNode,
  { firstSector, sectors }: WriteRecord,
): boolean {
  const { claims } = node.disk;
  const index = claims?.superblock.peers[peer.nodeId]?.bitmapIndex ?? -1;
  if (claims === undefined || index < 0) return false;
  const last = Math.floor((firstSector + sectors - 1) / sectorsPerBlock);
  for (let block = Math.floor(firstSector / sectorsPerBlock); block <= last; block++)
    if (claims.isSet(index, block)) return true;
  return false;
}

/** The size in the meta-data of both. */
function agreedSectors(one: CheckedNode, two: CheckedNode): number {
  const sizeOf = ({ disk: { superblock } }: CheckedNode): number =>
    'defect' in superblock ? 0 : superblock.effectiveSize;
  const [size, other] = [sizeOf(one), sizeOf(two)];
  if (size !== other || size < one.cluster.settings.dataSectors)
    throw new Violation(`sizes after convergence: ${size}, ${other} sectors`);
  return size;
}

function chunksToCompare(one: CheckedNode, two: CheckedNode, length: number): Iterable<number> {
  const all = one.cluster.settings.garbage
    ? Array.from({ length: Math.ceil(length / chunk) }, (_, index) => index * chunk)
    : one.disk.medium.writtenPages(two.disk.medium).map((byte) => byte - (byte % chunk));
  return new Set(all.filter((offset) => offset < length));
}

/** The data of two disks is the same to the byte. */
export function compareMedia(one: CheckedNode, two: CheckedNode): void {
  const length = agreedSectors(one, two) * sectorBytes;
  const [left, right] = [new Uint8Array(chunk), new Uint8Array(chunk)];
  for (const offset of chunksToCompare(one, two, length)) {
    const part = Math.min(chunk, length - offset);
    one.disk.medium.visible.read(offset, left.subarray(0, part));
    two.disk.medium.visible.read(offset, right.subarray(0, part));
    if (Buffer.compare(left, right) === 0) continue;
    for (let i = 0; i < part; i++) {
      if (left[i] === right[i]) continue;
      const sector = Math.floor((offset + i) / sectorBytes);
      throw new Violation(`sector ${sector} differs between ${one.name} and ${two.name}, both UpToDate`);
    }
  }
}

/** The meta-data on the medium is what any tool would accept at this moment. */
export function checkMetadata(node: CheckedNode, when: string): void {
  const { superblock } = node.disk;
  if ('defect' in superblock) throw new Violation(`meta-data of ${node.name} ${when}: ${superblock.defect}`);
}
