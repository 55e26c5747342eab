/**
 * What a satellite of LINSTOR 1.33 runs for a resource on thin LVM, as scripts for LvmPair that use `$host`. Volume 0 lies directly on a
 * thin volume, volume 1 on LUKS. To spare the emulator, LUKS has a small header and a cheap key.
 */
import { HOSTS, type HostName } from './lvm-pair';

export interface Resource {
  readonly name: string;
  readonly firstMinor: number;
}

const VOLUMES = [0, 1];
const ENCRYPTED = 1;
/** The current UUID that the controller gives to all empty disks, and the one of the disk that gets the file system. */
const [DAY_0, FIRST_UUID] = ['1111111111111110', '2222222222222220'];

const logicalVolume = ({ name }: Resource, volume: number): string => `${name}_0000${volume}`;
const thinDevice = (resource: Resource, volume: number, host = '$host'): string =>
  `/dev/${host}/${logicalVolume(resource, volume)}`;
const mapping = (resource: Resource, host = '$host'): string => `Linstor-Crypt-${resource.name}-${host}`;
const forVolumes = (command: (volume: number) => string): string => VOLUMES.map(command).join('\n');
const cryptsetup = (words: string): string => `cryptsetup ${words} <<<passphrase`;

export const backingDisk = (resource: Resource, volume: number, host = '$host'): string =>
  volume === ENCRYPTED ? `/dev/mapper/${mapping(resource, host)}` : thinDevice(resource, volume, host);

export function resourceFile(resource: Resource): string {
  const { name, firstMinor } = resource;
  const volumesOf = (host: HostName): string =>
    forVolumes(
      (volume) => `volume ${volume} {
        disk ${backingDisk(resource, volume, host)};
        disk { discard-zeroes-if-aligned yes; rs-discard-granularity 65536; }
        meta-disk internal; device minor ${firstMinor + volume};
      }`,
    );
  const ends = HOSTS.map((host, id) => `host "${host}" address ipv4 127.0.0.${id + 1}:${7000 + firstMinor};`);
  return `resource "${name}" {
    options { auto-promote-timeout 600; }
    net { cram-hmac-alg sha1; shared-secret "of ${name}"; }
    ${HOSTS.map((host, id) => `on "${host}" { ${volumesOf(host)} node-id ${id}; }`).join('\n')}
    connection { ${ends.join(' ')} }
  }`;
}

const openLuks = (resource: Resource): string =>
  cryptsetup(`open --tries 1 ${thinDevice(resource, ENCRYPTED)} ${mapping(resource)}`);
const adjust = ({ name }: Resource): string => `on $host drbdadm -vvv adjust ${name}`;

/**
 * There is no initial sync: alpha's UUID is newer than beta's, and no bit is set. LINSTOR runs `set-gi` for all 32 node ids, which
 * takes the emulator minutes. Editing a dump gives the same meta-data.
 */
function setGi(resource: Resource, volume: number, host: HostName): string {
  const drbdmeta = `on $host drbdmeta --force ${resource.firstMinor + volume} v09 ${backingDisk(resource, volume)} internal`;
  if (host === 'beta') return `${drbdmeta} set-gi --node-id 1 ${DAY_0}::::1:1`;
  return `${drbdmeta} set-gi --node-id 0 ${FIRST_UUID}:${DAY_0}:::1:1
    ${drbdmeta} dump-md | sed 's/bitmap-uuid 0x0*;/bitmap-uuid 0x${DAY_0};/' >/run/dump
    ${drbdmeta} restore-md /run/dump`;
}

export const create = (resource: Resource, kib: number, host: HostName): string => `
  ${forVolumes((volume) => `lvcreate --virtualsize ${kib}k $host --thinpool pool --name ${logicalVolume(resource, volume)}`)}
  ${cryptsetup(`-q luksFormat --pbkdf pbkdf2 --pbkdf-force-iterations 1000 --offset 2048 ${thinDevice(resource, ENCRYPTED)}`)}
  ${openLuks(resource)}
  ${forVolumes((volume) => `on $host drbdadm -vvv --max-peers 7 -- --force create-md ${resource.name}/${volume}`)}
  ${forVolumes((volume) => setGi(resource, volume, host))}
  ${adjust(resource)}`;

export const waitConnect = ({ name }: Resource): string =>
  `on $host drbdsetup wait-connect-resource --wait-after-sb=yes --wfc-timeout=150 ${name}`;

/** Both go through the layers from the top. So DRBD is resumed while the disk below it is still suspended. */
export const suspend = (resource: Resource): string =>
  `on $host drbdadm suspend-io ${resource.name}; dmsetup suspend ${backingDisk(resource, ENCRYPTED)}`;
export const resume = (resource: Resource): string =>
  `on $host drbdadm resume-io ${resource.name}; dmsetup resume ${backingDisk(resource, ENCRYPTED)}`;

export const snapshotOf = (resource: Resource, volume: number): string =>
  `${logicalVolume(resource, volume)}_snapshot`;

export const takeSnapshot = (resource: Resource): string =>
  forVolumes(
    (volume) =>
      `lvcreate -pr --snapshot --setactivationskip y --ignoreactivationskip --activate y --name ${snapshotOf(resource, volume)} $host/${logicalVolume(resource, volume)}`,
  );

/** The meta-data come with the snapshot. */
export const restore = (source: Resource, target: Resource): string => `
  ${forVolumes(
    (
      volume,
    ) => `lvcreate --snapshot --name ${logicalVolume(target, volume)} $host/${snapshotOf(source, volume)}
      lvchange -ay -K $host/${logicalVolume(target, volume)}`,
  )}
  ${openLuks(target)}
  ${adjust(target)}`;

export const growDisks = (resource: Resource, kib: number): string => `
  ${forVolumes((volume) => `lvresize --size ${kib}k $host/${logicalVolume(resource, volume)} -f`)}
  ${cryptsetup(`resize ${mapping(resource)}`)}`;

/** On one host, when the disks of all have grown. */
export const resize = (resource: Resource): string => `
  ${forVolumes((volume) => `on $host drbdadm -vvv -- --assume-clean resize ${resource.name}/${volume}`)}
  ${adjust(resource)}`;

export const remove = (resource: Resource): string => `
  on $host drbdsetup down ${resource.name}
  cryptsetup close ${mapping(resource)}
  lvremove -f ${VOLUMES.map((volume) => `$host/${logicalVolume(resource, volume)}`).join(' ')}`;

export const removeSnapshot = (resource: Resource): string =>
  `lvremove -f ${VOLUMES.map((volume) => `$host/${snapshotOf(resource, volume)}`).join(' ')}`;
