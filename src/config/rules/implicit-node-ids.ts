import { crc32c } from 'node:zlib';
import { type ConnectionDraft, type HostDraft } from '../drafts';
import { EXIT_EXEC_ERROR } from '../report';
import { type Checking, hostNames } from './rule';

const SEED = 0x1a656f21;

/** CRC-32C over an address text with DRBD's own start value and no final inversion; signed, as it is compared. */
export function addressHash(text: string): number {
  return ~crc32c(Buffer.from(text, 'latin1'), ~SEED >>> 0);
}

function number(a: HostDraft, b: HostDraft, hashA: number, hashB: number): void {
  a.nodeId = hashA > hashB ? '0' : '1';
  b.nodeId = hashA > hashB ? '1' : '0';
  a.nodeIdImplicit = true;
  b.nodeIdImplicit = true;
}

/** Two hosts of an implicit connection that both lack a node id get one from their addresses (7.8). */
export function implicitNodeIds({ config, report }: Checking, connection: ConnectionDraft): void {
  const [first, second] = connection.paths[0]?.ends ?? [];
  const a = first?.host;
  const b = second?.host;
  if (!connection.implicit || a === undefined || b === undefined || a === b) return;
  if (a.nodeId !== undefined || b.nodeId !== undefined) return;
  if (a.address === undefined || b.address === undefined) return;
  config.legacy ||= !config.modern;
  const hashA = addressHash(a.address.address);
  const hashB = addressHash(b.address.address);
  if (hashA !== hashB) {
    number(a, b, hashA, hashB);
    return;
  }
  const proxyA = addressHash(a.proxy?.outside?.address ?? '');
  const proxyB = addressHash(b.proxy?.outside?.address ?? '');
  if (proxyA === proxyB) {
    const origin = b.nodeIdWritten?.origin ?? b.origin;
    const instead =
      `${origin.display}:${origin.line}: ${hostNames(a)} and ${hostNames(b)} have the same address and no node ids,\n` +
      `\twhich are derived from the addresses: write 'node-id 0;' and 'node-id 1;'.`;
    report.fatal('node-id', origin, 'BAD LUCK, equal hashes', { instead }, EXIT_EXEC_ERROR);
  }
  number(a, b, proxyA, proxyB);
}
