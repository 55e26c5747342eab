/** The files of a host's votes, also in a folder that fails or hangs. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { type ControlRequest } from '../../src/contract/requests';
import {
  NO_MEMBERSHIP,
  proposed,
  sameVoters,
  BY_CONFIGURATION,
  newestSet,
} from '../../src/contract/membership';
import {
  forgetVoter,
  removeVotes,
  type Vote,
  voteFilesOf,
  votesFolderOf,
} from '../../src/host-files/votes/vote-files';
import { HostVotes } from '../../src/daemon/votes/host-votes';
import { type VoteFolder, voteFolder } from '../../src/daemon/votes/vote-folder';
import { VoteStore } from '../../src/daemon/votes/vote-store';
import { until } from '../until';

const DAY = 24 * 3_600_000;
let top: string;
let folder: string;
let warnings: string[];

beforeEach(() => {
  top = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-votes-'));
  folder = path.join(top, 'lib', 'votes');
  warnings = [];
});
afterEach(() => fs.rmSync(top, { recursive: true, force: true }));

const membership = NO_MEMBERSHIP;
const vote = (resource: string, uuid: bigint, volume = 0): Vote => ({
  resource,
  volume,
  minor: 7,
  uuid,
  membership,
});
const put = (store: VoteStore, one: Vote): Promise<boolean> =>
  store.change(one.resource, one.volume, () => one);

/** As a daemon finds the folder at its start. Only a folder that is to hang gets little patience. */
async function started(faults: Partial<VoteFolder> = {}, patience = 100_000): Promise<VoteStore> {
  const store = new VoteStore({ ...voteFolder(folder), ...faults }, (text) => warnings.push(text), patience);
  await store.load();
  return store;
}
const uuidAfterRestart = async (resource: string, volume = 0): Promise<bigint | undefined> =>
  (await started()).get(resource, volume)?.uuid;

function gate(): { readonly opened: Promise<void>; open(): void } {
  let open = (): void => undefined;
  return { opened: new Promise((resolve) => (open = resolve)), open: () => open() };
}

test('only the host of /run/udrbd uses the folder of the machine', () => {
  expect(votesFolderOf({ UDRBD_RUN_DIR: '/run/udrbd' })).toBe('/var/lib/drbd/votes');
  expect(votesFolderOf({ UDRBD_RUN_DIR: '/run/other' })).toBe('/run/other/lib/votes');
  expect(votesFolderOf({ UDRBD_RUN_DIR: '/run/other', UDRBD_VOTES_DIR: '/srv/v' })).toBe('/srv/v');
});

test('every name of a resource has files of its own, inside the folder', async () => {
  const names = [
    'r0',
    'r0.0',
    'r0_0',
    '../r0',
    '.',
    'a\nb',
    'dépôt',
    `${'x'.repeat(300)}a`,
    `${'x'.repeat(300)}b`,
  ];
  const store = await started();
  await Promise.all(names.map((name, index) => put(store, vote(name, 2n ** 63n + BigInt(index)))));
  for (const [index, name] of names.entries()) {
    expect(await uuidAfterRestart(name)).toBe(2n ** 63n + BigInt(index));
    expect(voteFilesOf(folder, name)).toHaveLength(1);
  }
  await Promise.all(names.map((name) => store.change(name, 0, () => undefined)));
  expect(fs.readdirSync(top, { recursive: true })).toEqual(['lib', 'lib/votes']);
  expect(warnings).toEqual([]);
});

test.each(['', '{"resource":"r0","volume":0,"minor":7,"uuid":"12', 'null', '\0'.repeat(70_000)])(
  'a damaged file is known as such, and the next vote replaces it (%#)',
  async (text) => {
    await put(await started(), vote('r1', 8n));
    fs.writeFileSync(path.join(folder, 'r0.0.vote'), text);
    const store = await started();
    expect([store.get('r0', 0), store.get('r1', 0)?.uuid]).toEqual([undefined, 8n]);
    expect(store.problemOf('r0', 0)).toBe(`${folder}/r0.0.vote is damaged`);
    expect(store.problemOf('r1', 0)).toBeUndefined();
    expect(['r0', 'r1', 'r2'].map((name) => store.isUnreadable(name, 0))).toEqual([true, false, false]);
    await put(store, vote('r0', 4n));
    expect(store.problemOf('r0', 0)).toBeUndefined();
    expect(await uuidAfterRestart('r0')).toBe(4n);
  },
);

test('a full folder stores a vote over the one before, also over a longer one', async () => {
  await put(await started(), { ...vote('r0', 2n), releasedAt: Date.now() });
  await put(await started({ replace: () => Promise.reject({ code: 'ENOSPC' }) }), vote('r0', 4n));
  expect(await uuidAfterRestart('r0')).toBe(4n);
  expect(warnings).toEqual([]);
});

test('a vote that the folder refuses is not stored, and the one before stays', async () => {
  await put(await started(), vote('r0', 2n));
  let isFull = true;
  const store = await started({
    overwrite: () => Promise.reject({ code: 'ENOSPC' }),
    replace: (name, text) =>
      isFull ? Promise.reject({ code: 'ENOSPC' }) : voteFolder(folder).replace(name, text),
  });
  expect([await put(store, vote('r0', 4n)), await put(store, vote('r0', 6n))]).toEqual([false, false]);
  expect([store.get('r0', 0)?.uuid, await uuidAfterRestart('r0')]).toEqual([2n, 2n]);
  expect(warnings).toEqual([`${folder} cannot be written: No space left on device`]);
  expect(store.problemOf('r0', 0)).toBe(warnings[0]);
  isFull = false;
  expect(await put(store, vote('r0', 6n))).toBe(true);
  expect([store.problemOf('r0', 0), await uuidAfterRestart('r0')]).toEqual([undefined, 6n]);
});

test('no vote counts as stored while the folder is slow, which takes four threads at most', async () => {
  const { opened, open } = gate();
  let [calls, ended] = [0, 0];
  const replace: VoteFolder['replace'] = async (name, text) => {
    calls++;
    await opened;
    return voteFolder(folder).replace(name, text);
  };
  const store = await started({ replace, list: async () => [] }, 1);
  const votes = [vote('r0', 2n), ...Array.from({ length: 50 }, (_, volume) => vote('r0', 4n, volume))];
  const stores = votes.map((one) => put(store, one).finally(() => ended++));
  await until('the folder is reported', () => store.problemOf('r0', 0) === `${folder} does not answer`);
  expect([calls, ended, store.get('r0', 0)]).toEqual([4, 0, undefined]);
  open();
  expect(await Promise.all(stores)).not.toContain(false);
  expect((await started()).all.map(({ uuid }) => uuid)).toEqual(Array(50).fill(4n));
});

test('a folder that hangs at the start does not stop it, and what is read late replaces no newer vote', async () => {
  const first = await started();
  await Promise.all([put(first, vote('r0', 2n)), put(first, vote('r1', 2n))]);
  const { opened, open } = gate();
  const read: VoteFolder['read'] = async (name) => {
    const text = await voteFolder(folder).read(name);
    await opened;
    return text;
  };
  const store = await started({ read }, 20);
  await until('the folder is reported', () => store.problemOf('r0', 0) === `${folder} does not answer`);
  expect(store.isUnreadable('r1', 0)).toBe(true);
  await put(store, vote('r0', 4n));
  open();
  await until('the folder is read', () => !store.isUnreadable('r2', 0));
  expect([store.get('r0', 0)?.uuid, store.get('r1', 0)?.uuid]).toEqual([4n, 2n]);
});

describe('the membership', () => {
  const first = proposed(
    { ...NO_MEMBERSHIP, origin: 2n ** 63n + 1n },
    { disks: 0b11n, diskless: 1n << 31n },
    1,
  );
  const withMembers = { ...vote('r0', 2n), membership: first };

  test('is stored with the vote', async () => {
    await put(await started(), withMembers);
    expect((await started()).get('r0', 0)?.membership).toEqual(first);
  });

  test('is missing in a file of 0.2.0, which opens all the same', async () => {
    fs.mkdirSync(folder, { recursive: true });
    const text = '{"resource":"r0","volume":0,"minor":7,"uuid":"00000000000000A4","releasedAt":5}\n';
    fs.writeFileSync(path.join(folder, 'r0.0.vote'), text);
    expect((await started()).get('r0', 0)).toEqual({ ...vote('r0', 0xa4n), releasedAt: 5 });
  });

  test.each([
    [1, true],
    [2, false],
  ])('after an offline forget-peer of node %i, drbd.conf counts again: %s', async (node, isReset) => {
    await put(await started(), withMembers);
    forgetVoter(folder, () => true, node, 0);
    const stored = (await started()).get('r0', 0)?.membership ?? first;
    expect(sameVoters(newestSet(stored), BY_CONFIGURATION)).toBe(isReset);
  });
});

describe('beside the engine', () => {
  const up = new Map<string, object>();
  const ownDisk = (uuid: string, backingDevice = '/no/such/disk') => ({
    disk: { backingDevice },
    info: {},
    statistics: { currentUuid: uuid },
  });
  async function hostVotes(): Promise<HostVotes> {
    const host = {
      resources: {
        has: (name: string) => up.has(name),
        get: (name: string) => up.get(name) && { volume: () => ({ minor: 7 }) },
      },
      snapshots: (name: string) => [{ name, devices: [{ volume: 0, minor: 7, ...up.get(name) }] }],
    };
    const votes = new HostVotes(
      folder,
      () => host as never,
      { input: (work) => work() },
      { write: () => undefined },
    );
    await votes.load();
    return votes;
  }
  const store = (votes: HostVotes, name: string, uuid: bigint): Promise<boolean> =>
    new Promise((done) => votes.store(name, 0, { uuid, membership }, done));
  const request = (votes: HostVotes, wanted: object, inEngine = (): void => undefined): Promise<unknown> =>
    new Promise((respond) =>
      votes.attend(wanted as ControlRequest, respond, (answer) => {
        inEngine();
        answer({ code: 101, infoTexts: [] });
      }),
    );
  afterEach(() => up.clear());

  test('a vote follows its resource to a new name', async () => {
    const votes = await hostVotes();
    await Promise.all([store(votes, 'old', 2n), store(votes, 'new', 8n)]);
    await request(votes, { command: 'rename-resource' }, () => {
      votes.onEvent({
        kind: 'resource',
        resource: 'old',
        action: 'rename',
        newName: 'new',
        continues: false,
      });
    });
    expect(fs.readdirSync(folder)).toEqual(['new.0.vote']);
    expect(await uuidAfterRestart('new')).toBe(2n);
  });

  test('a vote whose file a command has removed is gone when the resource is made anew', async () => {
    const votes = await hostVotes();
    await Promise.all([store(votes, 'r0', 2n), store(votes, 'r1', 4n)]);
    removeVotes(folder, ({ uuid }) => uuid === 2n);
    for (const resource of ['r0', 'r1']) await request(votes, { command: 'new-resource', resource });
    expect([votes.recall('r0', 0).uuid, votes.recall('r1', 0).uuid]).toEqual([0n, 4n]);
  });

  test('a day after `down` a vote goes, unless its own disk may be older or still exists, or the resource is back', async () => {
    const devices = {
      tiebreaker: { info: { intentionalDiskless: true } },
      current: ownDisk('0000000000000005'),
      back: ownDisk('0000000000000004'),
      detached: { info: {} },
      existing: ownDisk('0000000000000004', top),
      older: ownDisk('0000000000000002'),
    };
    const votes = await hostVotes();
    for (const [resource, device] of Object.entries(devices)) {
      up.set(resource, device);
      await store(votes, resource, 4n);
      await request(votes, { command: 'down', resource }, () => up.delete(resource));
    }
    await store(votes, 'crashed', 4n);
    up.set('back', devices.back);
    const restarted = await hostVotes();
    await restarted.sweep(Date.now() + DAY / 2);
    expect(fs.readdirSync(folder)).toHaveLength(7);
    await restarted.sweep(Date.now() + DAY);
    expect(fs.readdirSync(folder).map((name) => name.split('.')[0])).toEqual([
      'back',
      'crashed',
      'detached',
      'existing',
      'older',
    ]);
  });
});

test('votes that a command has removed are forgotten, also when two resources are created at once', async () => {
  const store = await started();
  const names = ['r0', 'r1'];
  for (const name of names) await put(store, vote(name, 4n));
  for (const file of fs.readdirSync(folder)) fs.rmSync(path.join(folder, file));
  await Promise.all(names.map(async (name) => store.reread(name)));
  expect(names.map((name) => store.get(name, 0))).toEqual([undefined, undefined]);
});
