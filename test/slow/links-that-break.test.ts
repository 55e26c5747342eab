/**
 * What LINBIT's scenarios ask of hosts whose links break in the middle of something: connect-abort, twopc-abort-connect,
 * quorum-multi-volume, consistent-snapshots, quorum-suspend-failover-busy, suspend-resume-io.
 */
import { until } from '../until';
import { block } from '../e2e/lab-driver';
import { outcome, QuickLab, well } from '../e2e/quick-lab';
import { playScenes, scene } from '../e2e/scenes';

const MiB = 1024 * 1024;
const patient = ['twopc-timeout=600', 'connect-int=5'];
const hosts = ['alpha', 'beta', 'gamma'];

/** Alpha and beta negotiate their connection, and beta's answers need a second each. */
async function beginToConnect(lab: QuickLab): Promise<void> {
  await lab.do('slow', 'beta', 'alpha', '--delay', '1s', '--one-way');
  await lab.peer('alpha', 'connect', 'beta');
  await lab.untilLogged('beta', /Preparing remote state change \d+: 0->1 .*conn\( Connected/);
}

const negotiating = new QuickLab({ option: patient });
scene('a link that breaks during the handshake holds up no promotion', negotiating, async (lab) => {
  await lab.peer('alpha', 'disconnect', 'beta');
  await beginToConnect(lab);
  await lab.do('cut', 'alpha', 'beta');
  await lab.on('alpha', 'primary', 'r0');
  await lab.on('alpha', 'secondary', 'r0');
  await lab.do('heal');
  await lab.until(...well);
});
scene('a host connects to one while it still negotiates with another', negotiating, async (lab) => {
  for (const [host, peer] of [
    ['alpha', 'beta'],
    ['beta', 'gamma'],
    ['gamma', 'alpha'],
  ] as const)
    await lab.peer(host, 'disconnect', peer);
  await lab.do('slow', 'gamma', 'beta', '--delay', '1s', '--one-way');
  await lab.peer('beta', 'connect', 'gamma');
  await lab.untilLogged('beta', /Preparing cluster-wide state change \d+: 1->2 .*conn\( Connected/);
  await lab.peer('alpha', 'connect', 'beta');
  await lab.until('alpha.beta.connection=Connected', 'beta.gamma.connection=Connected');
  await lab.do('heal');
  await lab.peer('gamma', 'connect', 'alpha');
  await lab.until(...well);
});

for (const [name, others] of [
  ['all but one connected', []],
  ['none connected', ['gamma']],
] as const) {
  scene(
    `a link that breaks during the handshake holds up no other connection, ${name}`,
    new QuickLab({ option: patient }),
    async (lab) => {
      for (const peer of ['beta', ...others]) await lab.peer('alpha', 'disconnect', peer);
      await lab.peer('gamma', 'disconnect', 'beta');
      await beginToConnect(lab);
      await lab.do('cut', 'alpha', 'beta');
      await lab.peer('gamma', 'connect', 'beta');
      // Without having to wait for the minute that the handshake may take.
      await lab.do('wait', '--timeout', '40s', '--for', 'gamma.beta.connection=Connected');
      await lab.do('heal');
      for (const peer of others) await lab.peer('alpha', 'connect', peer);
      await lab.until(...well);
    },
  );
}

const volumes = new QuickLab({ volumes: 2, option: ['quorum=majority', 'on-no-quorum=io-error'] });
scene('suspend-io returns when what was under way is on all disks', volumes, async (lab) => {
  const count = 30;
  await lab.on('alpha', 'primary', 'r0');
  await lab.fill('alpha', 0, 1);
  await lab.do('cut', 'alpha', 'beta');
  const writes = Array.from({ length: count }, (_, at) => lab.fill('alpha', at, at + 1));
  await until('all is on the disk here', () => !lab.onDisk('alpha', count).includes(0));
  let isSuspended = false;
  const suspended = lab.on('alpha', 'suspend-io', '0').then(() => (isSuspended = true));
  await lab.until('alpha.suspended=true');
  expect(isSuspended).toBe(false);
  await lab.do('heal');
  await suspended;
  const [mine, theirs] = ['alpha', 'beta'].map((host) => lab.onDisk(host, count + 10));
  expect(theirs).toEqual(mine);
  await lab.on('alpha', 'resume-io', '0');
  await Promise.all(writes);
  await lab.on('alpha', 'secondary', 'r0');
  await lab.until(...well);
});
scene(
  'without quorum a volume writes nothing though only the disk of another failed',
  volumes,
  async (lab) => {
    await lab.on('alpha', 'primary', 'r0');
    await lab.do('partition', 'alpha', '/', 'beta', 'gamma');
    await lab.do('disk', 'alpha', 'fail-writes', 'r0/0');
    expect(await outcome(lab.fill('alpha', 0, 1, 0))).toMatch('I/O error');
    await lab.untilLogged('alpha', /r0\/0 drbd0: disk\( \S+ -> Diskless/);
    expect(await outcome(lab.fill('alpha', 0, 1, 1))).toMatch(/I\/O error|no quorum/);
    await lab.do('disk', 'alpha', 'mend');
    await lab.on('alpha', 'down', 'r0');
    await lab.do('heal');
    await lab.drbdadm('alpha', 'up', 'r0');
    await lab.until(...well);
  },
);

const suspending = ['on-no-quorum=suspend-io', 'on-no-data-accessible=suspend-io'];
const busy = new QuickLab({
  option: [
    ...suspending,
    'quorum=majority',
    'on-suspended-primary-outdated=force-secondary',
    'rr-conflict=retry-connect',
  ],
});
for (const when of ['before', 'while'])
  scene(
    `a Primary that is cut off ${when} it writes gives way and gets the data of the others`,
    busy,
    async (lab) => {
      for (const peer of ['beta', 'gamma'])
        await lab.do('slow', 'alpha', peer, '--rate', '10mbit', '--one-way');
      const client = await lab.open('alpha');
      await client.write(0, block(1));
      const write = async (): Promise<never> => {
        for (let at = 0; ; at = (at + 1) % 7) await client.write(at * MiB, Buffer.alloc(MiB, 7));
      };
      let writing: Promise<string> | undefined;
      if (when === 'while') {
        writing = outcome(write());
        await until('it writes', () => lab.onDisk('alpha', 2)[1] === 7);
        await lab.do('cut', 'beta', 'alpha', '--one-way');
      }
      for (const peer of ['gamma', 'beta']) await lab.peer(peer, 'disconnect', 'alpha', '--force');
      await lab.until('alpha.quorum=false', 'beta.disk=UpToDate');
      writing ??= outcome(write());
      await lab.do('heal');
      await lab.fill('beta', 1, 9);
      await lab.peer('beta', 'connect', 'alpha');
      expect(await writing).toMatch('I/O error');
      await client.close();
      await lab.until('alpha.role=Secondary', 'alpha.beta.replication=Established');
      await lab.peer('gamma', 'connect', 'alpha');
      await lab.until(...well);
      const [mine, ...theirs] = hosts.map((host) => lab.onDisk(host, 7 * 256));
      expect(theirs).toEqual([mine, mine]);
      expect(mine?.[1]).toBe(9);
    },
  );

interface Loss {
  /** Whose disk is not there. */
  readonly detached?: string;
  /** Whose answer still comes. */
  readonly acknowledges?: string;
  readonly comesFirst?: string;
  readonly restarts?: boolean;
}
/** A write of alpha has reached its peers, who are lost before it is done. The value is the log of alpha since. */
async function loseBoth(lab: QuickLab, fill: number, loss: Loss): Promise<string> {
  const { detached, acknowledges, comesFirst = 'beta', restarts = false } = loss;
  await lab.peer('beta', 'disconnect', 'gamma');
  if (detached !== undefined) await lab.on(detached, 'detach', '0');
  const client = await lab.open('alpha');
  await client.write(4096, block(fill));
  // What a lost peer has not confirmed is marked for it, and brought by a resync.
  await client.flush();
  const silent = ['beta', 'gamma'].filter((peer) => peer !== acknowledges);
  for (const peer of silent) await lab.do('cut', peer, 'alpha', '--one-way');
  let isDone = false;
  const write = client.write(0, block(fill)).then(() => (isDone = true));
  for (const peer of hosts.filter((host) => host !== detached))
    await until(`${peer} has it`, () => lab.onDisk(peer, 1)[0] === fill);
  for (const peer of ['beta', 'gamma']) await lab.peer(peer, 'disconnect', 'alpha', '--force');
  await lab.until(
    'alpha.suspended=true',
    'alpha.beta.connection=Connecting',
    'alpha.gamma.connection=Connecting',
  );
  await lab.do('heal');
  expect(isDone).toBe(false);
  if (restarts) {
    await lab.on('beta', 'down', 'r0');
    await lab.drbdadm('beta', 'up', 'r0');
  } else await lab.peer(comesFirst, 'connect', 'alpha');
  if (comesFirst === 'gamma') {
    await lab.until('alpha.gamma.connection=Connected');
    await lab.peer('beta', 'connect', 'alpha');
  }
  await write;
  await lab.until('alpha.beta.replication=Established');
  const log = lab.log('alpha');
  await client.close();
  for (const host of hosts) await lab.drbdadm(host, 'adjust', 'r0');
  await lab.until(...well);
  for (const host of hosts) expect(lab.onDisk(host, 2)).toEqual([fill, fill]);
  return log;
}
const RESYNC_TO_BETA = /drbd0 beta: Began resync/;
const redundancy = ['quorum=2', 'quorum-minimum-redundancy=2', ...suspending];
const lossy = new QuickLab({ option: redundancy });
scene('a write that waits for redundancy is sent again to who comes back', lossy, async (lab) => {
  expect(await loseBoth(lab, 1, {})).not.toMatch(RESYNC_TO_BETA);
});
scene('the same if one peer had acknowledged it', lossy, async (lab) => {
  expect(await loseBoth(lab, 2, { acknowledges: 'gamma' })).not.toMatch(RESYNC_TO_BETA);
});
scene('the same by a resync if that peer was down in between', lossy, async (lab) => {
  expect(await loseBoth(lab, 3, { restarts: true })).toMatch(RESYNC_TO_BETA);
});
const lossier = new QuickLab({ option: redundancy });
scene('it is not sent again to who has no disk', lossier, async (lab) => {
  expect(await loseBoth(lab, 4, { detached: 'gamma', comesFirst: 'gamma' })).not.toMatch(RESYNC_TO_BETA);
});
scene('a Primary without its disk has it done by the others', lossier, async (lab) => {
  await loseBoth(lab, 5, { detached: 'alpha', comesFirst: 'gamma' });
});

playScenes();
