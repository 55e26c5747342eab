/**
 * What LINBIT's scenarios ask of hosts without disks when links are cut: quorum-check-quorumless, outdate-early,
 * outdate-not-all, quorum-suspend-failover-dless, autopromote, quorum-tiebreaker-flag.
 */
import { block } from './lab-driver';
import { outcome, QuickLab, well } from './quick-lab';
import { playScenes, scene } from './scenes';

const option = ['quorum=majority', 'on-no-quorum=io-error'];
/** Two with disks, alpha and beta, and gamma without. */
const tie = new QuickLab({ hosts: 2, clients: 1, option });
const writers = new QuickLab({ hosts: 2, clients: 1, option });

for (const role of ['Primary', 'Secondary'])
  scene(`two that know a third, a ${role}, to be without quorum may lose one another`, tie, async (lab) => {
    if (role === 'Primary') await lab.on('alpha', 'primary', 'r0');
    await lab.do('partition', 'alpha', '/', 'beta', 'gamma');
    await lab.until('beta.alpha.connection=Connecting', 'gamma.alpha.connection=Connecting');
    await lab.untilLogged('beta', /PingAck did not[^]*Committing (cluster-wide|remote) state change/);
    await lab.peer('gamma', 'disconnect', 'beta');
    await lab.on('beta', 'primary', 'r0');
    await lab.on('beta', 'secondary', 'r0');
    await lab.peer('gamma', 'connect', 'beta');
    await lab.do('heal');
    await lab.until(...well);
    await lab.on('alpha', 'secondary', 'r0');
  });

scene('nobody is promoted whom the Primary has left', tie, async (lab) => {
  await lab.on('alpha', 'primary', 'r0');
  await lab.peer('alpha', 'disconnect', 'beta');
  await lab.peer('alpha', 'disconnect', 'gamma');
  expect((await lab.drbdsetup('beta', 'primary', 'r0')).exitCode).toBe(17);
  await lab.on('alpha', 'secondary', 'r0');
  await lab.peer('alpha', 'connect', 'beta');
  await lab.peer('alpha', 'connect', 'gamma');
  await lab.until(...well);
});

scene('leaving those who are gone already does not count as having outdated them', tie, async (lab) => {
  await lab.on('alpha', 'primary', 'r0');
  for (const peer of ['gamma', 'beta']) {
    await lab.peer(peer, 'disconnect', 'alpha', '--force');
    await lab.until(`alpha.${peer}.connection=Connecting`);
  }
  for (const peer of ['gamma', 'beta']) await lab.peer('alpha', 'disconnect', peer);
  await lab.on('alpha', 'secondary', 'r0');
  expect((await lab.drbdsetup('alpha', 'primary', 'r0')).exitCode).toBe(11);
  for (const peer of ['gamma', 'beta']) {
    await lab.peer('alpha', 'connect', peer);
    await lab.peer(peer, 'connect', 'alpha');
  }
  await lab.until(...well);
});

scene('who has not noticed that the Primary went on without him cannot be promoted', writers, async (lab) => {
  const client = await lab.open('alpha');
  await client.write(0, block(1));
  await lab.do('cut', 'alpha', 'beta', '--one-way');
  await lab.peer('alpha', 'disconnect', 'beta', '--force');
  await client.write(4096, block(2));
  await client.close();
  await lab.until('gamma.alpha.peer-role=Secondary');
  expect((await lab.drbdsetup('beta', 'primary', 'r0')).exitCode).toBe(17);
  await lab.until('beta.disk=Outdated');
  await lab.do('heal');
  await lab.peer('alpha', 'connect', 'beta');
  await lab.until(...well);
  expect(lab.onDisk('beta', 2)).toEqual([1, 2]);
});

scene(
  'a Primary without a disk that meets the target of a resync does not outdate its source',
  writers,
  async (lab) => {
    await lab.resyncRate('250K');
    await lab.on('gamma', 'primary', 'r0');
    await lab.fill('gamma', 0, 1);
    await lab.do('cut', 'gamma', 'beta');
    await lab.write('gamma', 0, Buffer.alloc(4 * 1024 * 1024, 3));
    await lab.do('cut', 'gamma', 'alpha');
    await lab.until('beta.alpha.replication=SyncTarget');
    await lab.do('heal', 'gamma', 'beta');
    await lab.until('beta.gamma.connection=Connected', 'gamma.beta.connection=Connected');
    await lab.until('beta.alpha.replication=SyncTarget');
    await lab.do('heal');
    // Once the resync is over the Primary can write, and is right to outdate whom it does not reach.
    await lab.until('connection=Connected');
    await lab.resyncRate('1G');
    await lab.until(...well);
    expect(lab.log('alpha')).not.toMatch(/ disk\(.*-> Outdated/);
    expect(lab.onDisk('beta', 2)).toEqual([3, 3]);
    await lab.on('gamma', 'secondary', 'r0');
  },
);

const freezing = new QuickLab({
  hosts: 2,
  clients: 1,
  option: [
    'quorum=majority',
    'on-no-quorum=suspend-io',
    'on-no-data-accessible=suspend-io',
    'on-suspended-primary-outdated=force-secondary',
    'rr-conflict=retry-connect',
  ],
});
scene('a frozen Primary gives way to what a host without a disk has written since', freezing, async (lab) => {
  const client = await lab.open('alpha');
  await client.write(0, block(1));
  await lab.do('partition', 'alpha', '/', 'beta', 'gamma');
  await lab.until(
    'alpha.suspended=true',
    'beta.alpha.connection=Connecting',
    'gamma.alpha.connection=Connecting',
  );
  const late = outcome(client.write(4096, block(2)));
  await lab.on('gamma', 'primary', 'r0');
  await lab.fill('gamma', 2, 3);
  await lab.do('heal', 'alpha', 'beta');
  expect(await late).toMatch('I/O error');
  await client.close();
  await lab.until('alpha.role=Secondary', 'beta.alpha.connection=Connected');
  await lab.do('heal');
  await lab.until(...well);
  expect(lab.onDisk('alpha', 3)).toEqual([1, 0, 3]);
  await lab.on('gamma', 'secondary', 'r0');
});

const opened = new QuickLab({ hosts: 2, clients: 1, option });
scene('a device can be opened as soon as its peer is gone, noticed or not', opened, async (lab) => {
  await lab.do('cut', 'alpha', 'beta');
  await lab.read('alpha', 0, 4096);
  await lab.fill('alpha', 0, 1);
  await lab.do('heal');
  await lab.until(...well);
  await lab.on('beta', 'primary', 'r0');
  await expect(lab.open('alpha')).rejects.toThrow('a peer is Primary');
  await lab.do('partition', 'alpha', 'gamma', '/', 'beta');
  await lab.until('alpha.beta.connection=Connecting', 'gamma.beta.connection=Connecting');
  await lab.fill('alpha', 0, 2);
  await lab.on('beta', 'secondary', 'r0');
  await lab.do('heal');
  await lab.until(...well);
});
scene('a program that is killed while its write waits for a peer leaves a Secondary', opened, async (lab) => {
  const client = await lab.open('alpha');
  await client.write(0, block(3));
  await lab.do('cut', 'beta', 'alpha', '--one-way');
  const write = outcome(client.write(0, block(4)));
  client.abandon();
  await write;
  await lab.do('heal');
  await lab.until('alpha.role=Secondary', ...well);
});

/** Alpha and delta are at one site, beta at another, and gamma breaks ties. */
const sites = new QuickLab({ hosts: 2, clients: 2, option });
for (const counts of ['no', 'yes'])
  scene(`a host without a disk at the lost site, peer-tiebreaker=${counts}`, sites, async (lab) => {
    for (const host of ['alpha', 'beta', 'gamma'])
      await lab.peer(host, 'peer-device-options', 'delta', `--peer-tiebreaker=${counts}`);
    await lab.on('alpha', 'primary', 'r0');
    await lab.do('partition', 'alpha', 'delta', '/', 'beta', 'gamma');
    await lab.until('beta.alpha.connection=Connecting', 'beta.delta.connection=Connecting');
    await lab.until('gamma.alpha.connection=Connecting', 'gamma.delta.connection=Connecting');
    await lab.until(`beta.quorum=${counts === 'no'}`);
    await lab.on('alpha', 'secondary', 'r0');
    expect(await outcome(lab.fill('beta', 0, 1))).toMatch(counts === 'no' ? 'done' : 'no quorum');
    await lab.do('heal');
    await lab.until(...well);
  });

playScenes();
