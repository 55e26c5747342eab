/** /sys/block with the names of our devices, which are loop or ublk devices: `/sys/block/drbd0/size` is there for who looks. */
import fs from 'node:fs';
import { deviceNumbered, kernelName, majorOf, minorOf } from '../block-device/kernel-device';
import { type Behind } from './folder-view';

const NAME = /^drbd\d+$/;

function kernelNameOf(name: string, devices: string): string | undefined {
  const found = NAME.test(name) ? fs.statSync(`${devices}/${name}`, { throwIfNoEntry: false }) : undefined;
  const device = found?.isBlockDevice()
    ? deviceNumbered(majorOf(found.rdev), minorOf(found.rdev))
    : undefined;
  return device === undefined ? undefined : kernelName(device);
}

/** `real` is another name of /sys/block, `devices` the folder with the nodes. */
export function blockFolder(real: string, devices: string): Behind {
  /** The links of /sys/block are relative to it. */
  const target = (name: string): string | undefined => {
    try {
      return fs.readlinkSync(`${real}/${kernelNameOf(name, devices) ?? name}`).replace(/^\.\.\//, '/sys/');
    } catch {
      return undefined;
    }
  };
  const names = (): readonly string[] => [
    ...fs.readdirSync(devices, 'latin1').filter((name) => kernelNameOf(name, devices) !== undefined),
    ...fs.readdirSync(real, 'latin1'),
  ];
  return { names, target };
}
