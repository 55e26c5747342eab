/** The commands of DRBD 8.4's tools in a recording, as those of DRBD 9. */

const PEER_DEVICE_OPTION = /^--(c-|resync-rate)/;
const isFencing = (word: string): boolean => word.startsWith('--fencing');

/** What `drbdadm -d` printed for the drbd.conf of recording 19. */
const drbdadm = (node: string): Readonly<Record<string, string>> => {
  const addresses =
    node === 'a' ? 'ipv4:10.0.2.15:7012 ipv4:10.0.2.2:17121' : 'ipv4:10.0.2.15:7021 ipv4:10.0.2.2:17112';
  const connect = `drbdsetup-84 connect r0 ${addresses} --verify-alg=crc32c --connect-int=3`;
  const attach =
    'drbdsetup-84 attach 0 /dev/vda /dev/vda internal --size=4096 --resync-rate=102400 --c-plan-ahead=0';
  return {
    'create-md r0 --force': 'drbdmeta --force 0 v08 /dev/vda internal create-md',
    'up r0': `drbdsetup-84 new-resource r0; drbdsetup-84 new-minor r0 0 0; ${attach}; ${connect}`,
    'primary --force r0': 'drbdsetup-84 primary 0 --force',
    'secondary r0': 'drbdsetup-84 secondary 0',
    'verify r0': 'drbdsetup-84 verify 0',
    'invalidate r0': 'drbdsetup-84 invalidate 0',
    'disconnect r0': 'drbdsetup-84 disconnect',
    'connect r0': connect,
    'adjust r0': 'drbdsetup-84 disk-options 0 --resync-rate=51200',
    'down r0': 'drbdsetup-84 down r0',
  };
};

export class Commands84 {
  private readonly peer: string;
  /** An option of the disk in 8.4, and of the connection in 9. */
  private fencing = '';

  constructor(private readonly node: string) {
    this.peer = node === 'a' ? 'r0 1' : 'r0 0';
  }

  translate(line: string): string {
    return line
      .replace(/^A="(.*?)"; (.*)/s, (_whole, addresses: string, rest: string) =>
        rest.replaceAll('$A', addresses),
      )
      .replace(/drbdadm ([^;]*)/g, (_whole, command: string) => drbdadm(this.node)[command] ?? 'true')
      .replace(/v08 (\S+) internal create-md/g, 'v09 $1 internal create-md 1')
      .replace(/drbdsetup-84 ([^;&]*)/g, (_whole, command: string) =>
        this.drbdsetup(command.trim().split(/\s+/))
          .map((words) => `drbdsetup ${words.trim()}`)
          .join('; '),
      );
  }

  private drbdsetup([verb = '', ...words]: readonly string[]): string[] {
    const { peer, node } = this;
    const options = words.filter((word) => word.startsWith('--'));
    const all = options.join(' ');
    const [first = '', ...rest] = words.filter((word) => !word.startsWith('--'));
    switch (verb) {
      case 'new-resource':
        return [
          `${verb} r0 ${node === 'a' ? 0 : 1} --auto-promote=no`,
          `new-peer ${peer} --_name=${node === 'a' ? 'b' : 'a'}`,
        ];
      case 'attach':
      case 'disk-options':
        return this.withDiskOptions(`${verb} ${first} ${rest.join(' ')}`, first, options);
      case 'connect':
        return [
          `net-options ${peer} --set-defaults ${this.fencing} ${all.replace('--discard-my-data', '')}`,
          `new-path ${peer} ${rest.join(' ')}`,
          `connect ${peer} ${all}`,
        ];
      case 'disconnect':
      case 'net-options':
        return [`${verb} ${peer} ${all}`];
      case 'primary':
      case 'secondary':
        return [`${verb} r0 ${all}`];
      case 'verify':
      case 'invalidate-remote':
      case 'pause-sync':
      case 'resume-sync':
        return [`${verb} ${peer} ${first} ${all}`];
      default:
        return [`${verb} ${words.join(' ')}`];
    }
  }

  private withDiskOptions(command: string, volume: string, options: readonly string[]): string[] {
    const ofDisk = options.filter((word) => !PEER_DEVICE_OPTION.test(word) && !isFencing(word));
    const fencing = options.find(isFencing);
    this.fencing = fencing ?? this.fencing;
    return [
      `peer-device-options ${this.peer} ${volume} ${options.filter((word) => PEER_DEVICE_OPTION.test(word)).join(' ')}`,
      ...(fencing === undefined ? [] : [`net-options ${this.peer} ${fencing}`]),
      `${command} ${ofDisk.join(' ')}`,
    ];
  }
}
