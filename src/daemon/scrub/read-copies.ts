/** A range of all UpToDate disks: as cheaply as tells whether they are equal, or whole. */
import { type Range } from '../../control/scrub/findings';
import {
  readOwnCopy,
  readPeerCopies,
  readPeerCopy,
  upToDateBacking,
  upToDatePeers,
} from '../../engine/data/reads/copies';
import { handleReadError } from '../../engine/data/reads/read-errors';
import { giveBack, pooledMemory } from '../../engine/disk/buffer-pool';
import { type Device, type PeerDevice } from '../../engine/model/objects';
import { type SectorRange } from '../../engine/model/sector-range';
import { nameOf, ownName, takesPieces } from './disks';
import { Pending, type Steps, wait } from './steps';

/** By host; undefined: it could not be read. */
export type Copies = ReadonlyMap<string, Uint8Array | undefined>;
type CopyDone = (bytes: Uint8Array | undefined) => void;

export const inSectors = ({ offset, length }: Range): SectorRange => ({
  sector: offset / 512,
  sectors: length / 512,
});

/** Undefined without an UpToDate disk. */
function ownReader(device: Device, range: SectorRange) {
  const backing = upToDateBacking(device);
  if (backing === undefined) return undefined;
  return (into: Uint8Array, done: CopyDone): void =>
    readOwnCopy(backing, range.sector, into, (bytes) => {
      if (bytes === undefined) handleReadError(device, backing, range);
      done(bytes);
    });
}

/** The algorithm of the digests that it can send in place of data; empty: none. */
function digestOf(peer: PeerDevice): string {
  const { options, link } = peer.connection;
  return takesPieces(peer) && link.peerVerifyAlg === options.verifyAlg ? options.verifyAlg : '';
}

/** Digests, if a peer can send them; else the data, which are valid only during `done`. */
export function readFingerprints(device: Device, range: Range, done: (copies: Copies) => void): void {
  const peers = upToDatePeers(device);
  const algorithm = peers.map(digestOf).find((name) => name !== '');
  const hash = algorithm === undefined ? undefined : device.resource.host.ports.digests.hash(algorithm);
  const copies = new Map<string, Uint8Array | undefined>();
  const borrowed: Uint8Array[] = [];
  let asked = 0;
  const ask = (
    host: string,
    sendsDigest: boolean,
    read: (into: Uint8Array, done: CopyDone) => void,
  ): void => {
    const into = hash && sendsDigest ? new Uint8Array(hash.size) : pooledMemory(range.length);
    if (into.length === range.length) borrowed.push(into);
    asked++;
    read(into, (bytes) => {
      copies.set(host, bytes && hash && !sendsDigest ? hash.digest(bytes) : bytes);
      if (--asked > 0) return;
      done(copies);
      borrowed.forEach(giveBack);
    });
  };
  for (const peer of peers)
    ask(nameOf(peer.connection), digestOf(peer) === algorithm, (into, then) =>
      readPeerCopy(peer, inSectors(range), into, then),
    );
  const readOwn = ownReader(device, inSectors(range));
  if (readOwn !== undefined) ask(ownName(device), false, readOwn);
}

export function* readWholeCopies(device: Device, range: Range): Steps<Copies> {
  const readOwn = ownReader(device, inSectors(range));
  const own =
    readOwn && new Pending<Uint8Array | undefined>((done) => readOwn(new Uint8Array(range.length), done));
  const theirs = yield* wait<ReadonlyMap<PeerDevice, Uint8Array | undefined>>((done) =>
    readPeerCopies(device, inSectors(range), upToDatePeers, done),
  );
  const copies = new Map([...theirs].map(([{ connection }, bytes]) => [nameOf(connection), bytes]));
  return own === undefined ? copies : copies.set(ownName(device), yield* own.value());
}
