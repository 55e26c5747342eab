/** A device does not shrink below the end of the file system, partitions or LVM volume on it; the kernel module does. */
import { dataAtHead, HEAD_BYTES } from '../../metadata/data-extent';
import { type BackingDevice } from '../disk/backing-device';
import { sizeText } from '../facts/device-size';
import { type Device } from '../model/objects';

/** A peer was shrunk to that size while this node was away. The superblock here is then from before its file system shrank. */
const followsPeer = ({ resource, vnr, diskOptions }: Device, sectors: number): boolean =>
  diskOptions?.size === sectors &&
  resource.connections.some(
    ({ refusal }) =>
      refusal?.kind === 'peer-disk-too-small' && refusal.volume === vnr && refusal.available === sectors,
  );

/** `done` gets the reason, or undefined if nothing is known to reach beyond `sectors`. */
export function whyNotShrinkTo(
  device: Device,
  backing: BackingDevice,
  sectors: number,
  done: (reason: string | undefined) => void,
): void {
  if (device.size * 512 < HEAD_BYTES || followsPeer(device, sectors)) return done(undefined);
  const head = new Uint8Array(HEAD_BYTES);
  const onRead = backing.holdUntil((error) => {
    if (error !== 0)
      return done('The start of the disk cannot be read, so what a shrink would cut off is unknown.');
    const data = dataAtHead(head).find(({ bytes }) => bytes > sectors * 512);
    done(
      data &&
        `A size of ${sizeText(sectors)} would cut off the ${data.name} on this device, which ends at ${sizeText(Math.ceil(data.bytes / 512))}. Shrink that first, or erase it with wipefs.`,
    );
  });
  backing.readData(0, head, onRead);
}
