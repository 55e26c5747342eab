/** Lines of /etc/fstab for devices of this host: systemd has to know that they need the network and the daemon. */
import fs from 'node:fs';
import { type Config } from '../../config/model';
import { type Diagnostic } from '../../language/diagnostic';
import { warning } from './review';

/** Every name under which a device of this host can be mounted. */
function deviceNames({ resources }: Config): ReadonlySet<string> {
  const names = resources.flatMap(({ name, me }) =>
    (me?.volumes ?? []).flatMap(({ vnr, minor, deviceName, disk }) => [
      `/dev/drbd${minor}`,
      `/dev/drbd/by-res/${name}/${vnr}`,
      ...(deviceName === undefined ? [] : [deviceName]),
      ...(disk === undefined ? [] : [`/dev/drbd/by-disk/${disk.replace(/^(\/dev)?\/+/, '')}`]),
    ]),
  );
  return new Set(names);
}

/** Blanks and their like are written in octal. */
const unescape = (text: string): string =>
  text.replace(/\\([0-7]{3})/g, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 8)));

export function reviewFstab(config: Config, file = '/etc/fstab'): readonly Diagnostic[] {
  let text: string;
  try {
    text = fs.readFileSync(file, 'latin1');
  } catch {
    return [];
  }
  const names = deviceNames(config);
  return text.split('\n').flatMap((line, index) => {
    const [device = '', place = '', type, options = ''] = line.trim().split(/\s+/).map(unescape);
    if (!names.has(device) || type === 'swap' || options.split(',').includes('_netdev')) return [];
    const message = `systemd treats ${device} on ${place} as a local file system, so it is mounted before the daemon has started, and unmounted after the daemon has stopped`;
    const origin = { file, display: file, line: index + 1 };
    return [warning('mount-without-netdev', origin, message, '_netdev')];
  });
}
