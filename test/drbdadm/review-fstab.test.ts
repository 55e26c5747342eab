/** `check` looks at the lines of /etc/fstab that mount devices of this host. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { loadConfig } from '../../src/config/load-config';
import { reviewFstab } from '../../src/drbdadm/check/review-fstab';

let directory = '';
beforeEach(() => (directory = fs.mkdtempSync(path.join(os.tmpdir(), 'drbdadm-fstab-'))));
afterEach(() => fs.rmSync(directory, { recursive: true }));

function written(name: string, text: string): string {
  const file = path.join(directory, name);
  fs.writeFileSync(file, text);
  return file;
}
function warned(fstab: string, nodeName = 'alpha'): readonly string[] {
  const configFile = written(
    'drbd.conf',
    `resource r0 {
  volume 0 { device /dev/drbd_home minor 3; disk /dev/vg/home; meta-disk internal; }
  on alpha { node-id 0; address 10.0.0.1:7789; }
  on beta { node-id 1; address 10.0.0.2:7789; }
}
`,
  );
  const { config } = loadConfig({ configFile, nodeName, inherit: true });
  return reviewFstab(config, written('fstab', fstab)).map(({ id, line, text }) => {
    expect(id).toBe('mount-without-netdev');
    expect(text).toContain("write '_netdev'");
    return `${line}: ${/treats (.*) as a local/.exec(text)?.[1] ?? text}`;
  });
}

test('by each name of the device, where _netdev is missing', () => {
  const fstab = `# /etc/fstab
/dev/sda1 / ext4 errors=remount-ro 0 1
/dev/drbd3 /srv/a\\040b ext4 defaults 0 0
  /dev/drbd_home\t/home xfs noauto
/dev/drbd/by-res/r0/0 /mnt ext4
/dev/drbd/by-disk/vg/home /mnt ext4 rw,_netdevice 0 0
/dev/drbd3 /right ext4 noatime,_netdev,nofail 0 0
#/dev/drbd3 /comment ext4 defaults 0 0
/dev/drbd4 /of/another/resource ext4 defaults 0 0
/dev/drbd3 none swap sw 0 0
`;
  expect(warned(fstab)).toEqual([
    '3: /dev/drbd3 on /srv/a b',
    '4: /dev/drbd_home on /home',
    '5: /dev/drbd/by-res/r0/0 on /mnt',
    '6: /dev/drbd/by-disk/vg/home on /mnt',
  ]);
});

test('not for resources of other hosts, nor where there is no such file', () => {
  expect(warned('/dev/drbd3 /srv ext4 defaults 0 0\n', 'gamma')).toEqual([]);
  const { config } = loadConfig({ configFile: written('drbd.conf', ''), nodeName: 'alpha', inherit: true });
  expect(reviewFstab(config, path.join(directory, 'none'))).toEqual([]);
});
