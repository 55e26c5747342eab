/**
 * resync-without-replication, on the target (engine.md 12.5): its source only tells which blocks are written, so a block that is written
 * often crosses the link once in each pass. The last pass needs replication, or it would never end.
 */
import { FEATURE } from '../../../wire/features';
import { isConnected } from '../../facts/derived';
import { type Device, type PeerDevice } from '../../model/objects';
import { type TargetRun } from '../../model/resync-run';
import { afterDeferred, changeState } from '../../state/transaction';

/** Some peer does not send us its writes. */
export const lacksReplication = ({ peerDevices }: Device): boolean =>
  peerDevices.some(({ now, connection }) => !now.peerReplication && isConnected(connection));

/** Another pass without replication pays off if the last one has halved the bits; `left` remain. */
export const isWorthAnotherPass = ({ failed, lastPassBits }: TargetRun, left: number): boolean =>
  failed === 0 && left > 0 && left < lastPassBits / 2;

/** `goOn` is called once the peers are told, and the Primary is asked for the flush that proves that we know all its earlier writes. */
export function enableReplication(run: TargetRun, goOn: () => void): void {
  const { device, resource } = run.peerDevice;
  const release = run.holdForMetaData();
  changeState(resource, { tag: 'enable-peer-replication', hard: true, verbose: true }, () => {
    for (const { next } of device.peerDevices) next.peerReplication = true;
  });
  afterDeferred(resource, () => {
    release();
    goOn();
  });
}

export function announcePeerReplication({ connection, device }: PeerDevice): void {
  if (isConnected(connection) && (connection.agreedFeatures & FEATURE.RESYNC_WITHOUT_REPLICATION) !== 0)
    connection.link.sendData({ type: 'P_ENABLE_REPLICATION', volume: device.vnr, enable: 1 });
}
