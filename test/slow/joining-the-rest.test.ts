/**
 * What LINBIT's scenarios ask of hosts that join those which are left: quorum-degraded-join, resync-from-weak,
 * diskless-primary-lost-peer-same-uuid.
 */
import { block } from '../e2e/lab-driver';
import { outcome, QuickLab, well } from '../e2e/quick-lab';
import { playScenes, scene } from '../e2e/scenes';

const option = ['quorum=majority', 'on-no-quorum=io-error'];
const members = ['alpha', 'beta', 'delta'];

/** Beta is alone; alpha, and delta without a disk, go on. Gamma is a host that nobody has heard of. */
async function degrade(lab: QuickLab): Promise<void> {
  await lab.on('gamma', 'down', 'r0');
  for (const host of members)
    for (const command of ['disconnect', 'del-peer', 'forget-peer']) await lab.peer(host, command, 'gamma');
  for (const host of members) await lab.untilLogged(host, /Voters by node id: disks 0 1; diskless 3$/m);
  await lab.do('partition', 'beta', '/', 'alpha', 'delta');
  await lab.until('alpha.beta.connection=Connecting', 'delta.beta.connection=Connecting');
  await lab.until('beta.quorum=false', 'alpha.quorum=true', 'delta.quorum=true');
}
/** Gamma comes, and cannot reach `strangers`; the value says for each host whether it can write then. */
async function join(
  lab: QuickLab,
  strangers: readonly string[],
  ...joined: readonly string[]
): Promise<Record<string, boolean>> {
  await lab.do('partition', 'gamma', '/', ...strangers);
  for (const host of members) await lab.drbdadm(host, 'adjust', 'r0');
  await lab.drbdadm('gamma', 'adjust', 'r0');
  await lab.until(...joined);
  const writes: Record<string, boolean> = {};
  for (const [at, host] of ['alpha', 'beta', 'gamma', 'delta'].entries())
    writes[host] = (await outcome(lab.fill(host, at, at + 1))) === 'done';
  return writes;
}
/** One link after the other: hosts that went on and hosts that did not must not meet all at once. */
async function reunite(lab: QuickLab): Promise<void> {
  for (const [one, other] of [
    ['alpha', 'beta'],
    ['alpha', 'gamma'],
    ['beta', 'gamma'],
  ] as const) {
    await lab.do('heal', one, other);
    await lab.until(`${one}.${other}.replication=Established`, `${other}.${one}.replication=Established`);
  }
  await lab.do('heal');
  await lab.until(...well);
}
const newDisk = (lab: QuickLab): Promise<string> =>
  lab.drbdadm('gamma', 'create-md', '--force', '--max-peers=15', 'r0');
const LOSES_QUORUM = /quorum\( yes -> no/;

const first = new QuickLab({ hosts: 3, clients: 1, option });
scene('a new disk costs a degraded cluster no quorum', first, async (lab) => {
  await degrade(lab);
  await newDisk(lab);
  const joined = ['alpha.quorum=true', 'delta.quorum=true', 'gamma.quorum=true', 'gamma.disk=UpToDate'];
  expect(await join(lab, ['beta'], ...joined)).toEqual({
    alpha: true,
    beta: false,
    gamma: true,
    delta: true,
  });
  for (const host of ['alpha', 'delta']) expect(lab.log(host)).not.toMatch(LOSES_QUORUM);
  await reunite(lab);
});
scene('a new host without a disk takes no quorum, and gives none to who is alone', first, async (lab) => {
  await degrade(lab);
  lab.giveUpDisk('gamma');
  const joined = ['gamma.beta.connection=Connected'];
  expect(await join(lab, ['alpha', 'delta'], ...joined)).toEqual({
    alpha: true,
    beta: false,
    gamma: false,
    delta: true,
  });
  for (const host of ['alpha', 'delta']) expect(lab.log(host)).not.toMatch(LOSES_QUORUM);
  await reunite(lab);
});

const second = new QuickLab({ hosts: 3, clients: 1, option });
scene('a new disk gives no quorum to the equal disk that it reaches', second, async (lab) => {
  await degrade(lab);
  await newDisk(lab);
  expect(await join(lab, ['alpha', 'delta'], 'gamma.beta.connection=Connected')).toEqual({
    alpha: true,
    beta: false,
    gamma: false,
    delta: true,
  });
  await reunite(lab);
});
scene('a new host without a disk gets the quorum of those it can reach', second, async (lab) => {
  await degrade(lab);
  lab.giveUpDisk('gamma');
  const joined = ['gamma.quorum=true'];
  expect(await join(lab, ['beta'], ...joined)).toEqual({
    alpha: true,
    beta: false,
    gamma: true,
    delta: true,
  });
  for (const host of ['alpha', 'delta']) expect(lab.log(host)).not.toMatch(LOSES_QUORUM);
  await reunite(lab);
});

const restarted = new QuickLab({ hosts: 3, clients: 1 });
scene('a Primary without a disk begins a generation for a peer that it never saw', restarted, async (lab) => {
  const generation = async (host: string, peer: string): Promise<readonly string[]> =>
    (await lab.peer(host, 'get-gi', peer)).split(':');
  for (const peer of ['delta', 'alpha', 'gamma']) await lab.peer('beta', 'disconnect', peer);
  await lab.fill('delta', 0, 1);
  await lab.on('delta', 'down', 'r0');
  // Beta gets the data by way of gamma: alpha does not know that, and delta comes back without knowing of beta.
  for (const peer of ['delta', 'alpha']) await lab.peer('gamma', 'disconnect', peer);
  await lab.peer('beta', 'connect', 'gamma');
  await lab.until('beta.disk=UpToDate', 'beta.gamma.replication=Established');
  await lab.peer('beta', 'disconnect', 'gamma');
  await lab.on('gamma', 'down', 'r0');
  await lab.do('cut', 'delta', 'beta');
  const [before, missed] = await generation('alpha', 'beta');
  expect(await generation('beta', 'alpha')).toContain(before);
  expect(missed).not.toMatch(/^0+$/);
  await lab.drbdadm('delta', 'up', 'r0');
  await lab.peer('delta', 'peer-device-options', 'gamma', '--bitmap=no');
  await lab.until('delta.alpha.replication=Established');
  await lab.fill('delta', 1, 2);
  expect(await generation('alpha', 'beta')).not.toContain(before?.replace(/^/, '^'));
  await lab.do('heal');
  await lab.drbdadm('beta', 'adjust', 'r0');
  await lab.until('beta.disk=UpToDate', 'beta.alpha.replication=Established');
  expect(lab.onDisk('beta', 2)).toEqual([1, 2]);
});

const weak = new QuickLab({ hosts: 3, option });
scene('a target turns away from a source that a Primary has left behind', weak, async (lab) => {
  await lab.resyncRate('1M');
  for (const peer of ['alpha', 'gamma']) await lab.peer('beta', 'disconnect', peer);
  await lab.write('gamma', 0, Buffer.alloc(6 * 1024 * 1024, 1));
  await lab.until('gamma.role=Secondary', 'alpha.gamma.peer-role=Secondary');
  await lab.peer('alpha', 'disconnect', 'gamma');
  await lab.peer('beta', 'connect', 'gamma');
  await lab.until('beta.gamma.replication=SyncTarget');
  await lab.peer('beta', 'connect', 'alpha');
  await lab.until('alpha.beta.replication=PausedSyncS', 'beta.alpha.replication=PausedSyncT');
  await lab.fill('gamma', 0, 2);
  await lab.until('alpha.beta.replication=Established', 'beta.alpha.replication=Established');
  await lab.peer('alpha', 'connect', 'gamma');
  await lab.until('alpha.gamma.connection=Connected', 'gamma.alpha.connection=Connected');
  await lab.peer('gamma', 'disconnect', 'beta');
  await lab.resyncRate('1G');
  await lab.until('beta.disk=UpToDate');
  await lab.peer('gamma', 'connect', 'beta');
  await lab.until(...well);
  expect(lab.onDisk('beta', 2)).toEqual([2, 1]);
});
scene('who crashed alone as a Primary gets only what it may have changed, from both', weak, async (lab) => {
  const client = await lab.open('beta');
  await client.write(0, block(3));
  await lab.do('partition', 'beta', '/', 'alpha', 'gamma');
  await lab.until(
    'beta.quorum=false',
    'alpha.beta.connection=Connecting',
    'gamma.beta.connection=Connecting',
  );
  expect(await outcome(client.write(0, block(4)))).toMatch('I/O error');
  await client.close();
  await lab.until('beta.role=Secondary');
  await lab.do('cut', 'alpha', 'gamma');
  const hosts = ['alpha', 'beta', 'gamma'];
  await Promise.all(hosts.map((host) => lab.on(host, 'down', 'r0')));
  // Was a Primary, and not up to date.
  await lab.drbdadm('beta', '--', '--force', ':::::0:1', 'set-gi', 'r0:alpha/0');
  for (const host of hosts) await lab.drbdadm(host, 'up', 'r0');
  await lab.resyncRate('1M');
  await lab.do('heal', 'beta', 'gamma');
  await lab.until('beta.gamma.replication=SyncTarget');
  await lab.do('heal', 'alpha', 'beta');
  await lab.until('alpha.beta.replication=PausedSyncS', 'beta.alpha.replication=PausedSyncT');
  expect(await lab.on('alpha', 'status', 'r0', '--statistics')).toMatch(/out-of-sync:4096/);
  await lab.resyncRate('1G');
  await lab.until('beta.disk=UpToDate');
  await lab.do('heal');
  await lab.until(...well);
});

playScenes();
