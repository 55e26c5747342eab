/** Between our vote for a resize and its commit, peers that got the commit first already use the new size. */
import { type Device, type PeerDevice } from '../model/objects';
import { type HandlerResult, pauseReading, reconnectBecause } from '../model/packet-handler';

export const awaitsNewSize = ({ resource: { twopc }, vnr }: Device): boolean =>
  twopc.remote?.resize?.volume === vnr && twopc.remote.own === 'yes';

/** Holds a request beyond the end of the device. The commit is not queued behind it: a peer forwards that before it grows. */
export function handleWithNewSize(peerDevice: PeerDevice): HandlerResult {
  const { connection, device, resource } = peerDevice;
  const { size } = device;
  const { streams } = connection.link;
  const readOn = pauseReading(connection);
  const goOn = (): void => {
    if (device.size > size) readOn();
    else if (!streams.isOver) reconnectBecause(peerDevice, 'The commit of a resize has not arrived');
  };
  resource.twopc.remoteEndWaiters.push(() => resource.soon(goOn));
  return 'again';
}

/** A bitmap does not say which size it has, and a handshake agrees on one. */
export const restartBitmapExchange = ({ connection }: PeerDevice): HandlerResult =>
  reconnectBecause(connection, 'The size changed during a bitmap exchange', 'info');
