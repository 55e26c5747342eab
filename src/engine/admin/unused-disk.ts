/** Warns of a meta-disk that is too small for the bitmap of the whole disk, and so limits the size of the device. */
import { isSuccess } from '../../contract/codes';
import { SECTOR } from '../../metadata/layout';
import { type BackingDevice } from '../disk/backing-device';
import { sizeText } from '../facts/device-size';
import { logLine } from '../model/object-log';
import { type Device } from '../model/objects';
import { type Answer } from './answer';

const MIB = 1024 * 1024;
/** Internal meta-data take up to a thousandth of the disk, and the device's size is rounded down to whole units of the bitmap. */
const USUAL_LOSS = 1 / 64;
const SMALL = (4 * MIB) / SECTOR;

/** Logs the warning, and adds it to the reply to `attach`. */
export function tellUnusedDisk(device: Device, backing: BackingDevice, answer: Answer): Answer {
  const { dataDisk, maxSectors, superblock } = backing;
  const sectors = Math.floor(dataDisk.size / SECTOR);
  if (maxSectors + sectors * USUAL_LOSS + SMALL >= sectors) return answer;
  const bits = dataDisk.size / superblock.bmBytesPerBit;
  const needed = Math.ceil(((bits / 8) * superblock.bmMaxPeers) / MIB) + 1;
  const text =
    `The meta-disk is too small: only ${sizeText(maxSectors)} of ${sizeText(sectors)} can be used. ` +
    `The whole disk needs a meta-disk of ${needed} MB, or internal meta-data.`;
  logLine(device, 'warning', text);
  return (reply) =>
    answer(isSuccess(reply.code) ? { ...reply, infoTexts: [...reply.infoTexts, text] } : reply);
}
