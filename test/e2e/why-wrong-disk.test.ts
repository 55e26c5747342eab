/** `adjust` has detached the disk, and could not attach the one that the configuration names now. */
import fs from 'node:fs';
import path from 'node:path';
import { type LabHost } from '../../src/lab/lab-host';
import { Cluster } from './cluster';
import { untilMatches } from './lab-driver';

const resources = ['r0', 'other'] as const;
const diskOf = ({ directory }: LabHost, name: string): string => path.join(directory, `${name}.disk`);

function configuration(hosts: readonly LabHost[]): string {
  const text = resources.map((name, minor) => {
    const on = hosts.map(
      (host, id) =>
        `on ${host.name} { node-id ${id}; address ${host.address}:${host.port + minor}; disk "${diskOf(host, name)}"; }`,
    );
    return `resource ${name} { device /dev/drbd${minor}; meta-disk internal; ${on.join('\n')} }`;
  });
  return `global { usage-count no; }\n${text.join('\n')}\n`;
}

let cluster: Cluster;
const drbdadm = (index: number, ...words: readonly string[]): Promise<string> =>
  cluster.run(index, 'drbdadm', ...words);
const why = async (): Promise<string> => (await drbdadm(0, 'why', 'r0')).replaceAll(/\s+/g, ' ');

beforeAll(async () => {
  cluster = await Cluster.create(2, configuration);
  for (const [index, host] of cluster.lab.hosts.entries()) {
    for (const name of resources) fs.writeFileSync(diskOf(host, name), Buffer.alloc(8 * 1024 * 1024));
    await drbdadm(index, 'create-md', '--force', 'all');
    await drbdadm(index, 'up', 'all');
  }
  for (const name of resources) {
    await drbdadm(0, 'wait-connect', name);
    await drbdadm(0, 'new-current-uuid', '--clear-bitmap', `${name}/0`);
  }
});
afterAll(() => cluster.destroy());

test('why names a missing disk and one of another resource, although the host shows as a client', async () => {
  const [disk, foreign] = resources.map((name) => diskOf(cluster.lab.hosts[0] as LabHost, name)) as [
    string,
    string,
  ];
  await drbdadm(0, 'down', 'other');
  await cluster.run(0, 'drbdsetup', 'detach', '--diskless', '0');
  fs.renameSync(disk, `${disk}.good`);
  expect(await drbdadm(0, 'status', 'r0')).toContain('disk:Diskless');
  expect(await why()).toContain('The configured disk cannot be read');

  fs.copyFileSync(foreign, disk);
  await expect(drbdadm(0, 'attach', 'r0')).rejects.toThrow('(162)');
  expect(await why()).toContain('is the disk of resource other');

  fs.renameSync(`${disk}.good`, disk);
  await drbdadm(0, 'adjust', 'r0');
  await untilMatches(/all is as it should be/, why);
});
