/** The files of a host's votes, also in a folder that fails or hangs. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { type ControlRequest } from '../../src/control/contract/requests';
import { removeVotes, type Vote, voteFilesOf, votesFolderOf } from '../../src/control/votes/vote-files';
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

const vote = (resource: string, uuid: bigint, volume = 0): Vote => ({ resource, volume, minor: 7, uuid });
const put = (store: VoteStore, one: Vote): Promise<void> => store.put(one.resource, one.volume, one);

/** As a daemon finds the folder at its start. Only a folder that is to hang gets short ticks. */
async function started(faults: Partial<VoteFolder> = {}, tick = 10_000): Promise<VoteStore> {
  const patience = { load: tick * 10, tick, retry: 5 };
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
  await Promise.all(names.map((name) => store.put(name, 0, undefined)));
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
    expect(['r0', 'r1', 'r2'].map((name) => store.isDamaged(name, 0))).toEqual([true, false, false]);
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

test('a folder that refuses that too loses the old vote, is logged once, and gets the new one when there is space', async () => {
  await put(await started(), vote('r0', 2n));
  let isFull = true;
  const store = await started({
    overwrite: () => Promise.reject({ code: 'ENOSPC' }),
    replace: (name, text) =>
      isFull ? Promise.reject({ code: 'ENOSPC' }) : voteFolder(folder).replace(name, text),
  });
  await put(store, vote('r0', 4n));
  await put(store, vote('r0', 6n));
  expect(store.get('r0', 0)?.uuid).toBe(6n);
  expect(await uuidAfterRestart('r0')).toBeUndefined();
  expect(warnings).toEqual([`${folder} cannot be written: No space left on device`]);
  expect(store.problemOf('r0', 0)).toBe(warnings[0]);
  isFull = false;
  await until('the vote is stored', () => store.problemOf('r0', 0) === undefined);
  expect(await uuidAfterRestart('r0')).toBe(6n);
});

test('a hanging folder is waited for once, takes four threads, and gets the newest votes in the end', async () => {
  const { opened, open } = gate();
  let calls = 0;
  const replace: VoteFolder['replace'] = async (name, text) => {
    calls++;
    await opened;
    return voteFolder(folder).replace(name, text);
  };
  const store = await started({ replace, list: async () => [] }, 1);
  await put(store, vote('r0', 2n));
  expect(store.problemOf('r0', 0)).toBe(`${folder} does not answer`);
  const later = Array.from({ length: 50 }, (_, volume) => put(store, vote('r0', 4n, volume)));
  const nextTurn = new Promise((resolve) => setImmediate(resolve, 'waits'));
  expect(await Promise.race([Promise.all(later).then(() => 'done'), nextTurn])).toBe('done');
  expect([calls, warnings.length]).toEqual([4, 1]);
  open();
  await until('the folder works', () => store.hangs === undefined);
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
  const store = await started({ read }, 1);
  expect(store.problemOf('r0', 0)).toBe(`${folder} does not answer`);
  await put(store, vote('r0', 4n));
  open();
  await until('the folder works', () => store.hangs === undefined);
  expect([store.get('r0', 0)?.uuid, store.get('r1', 0)?.uuid]).toEqual([4n, 2n]);
});

describe('beside the engine', () => {
  const up = new Map<string, object>();
  const ownDisk = (uuid: string) => ({ disk: {}, info: {}, statistics: { currentUuid: uuid } });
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
  const store = (votes: HostVotes, name: string, uuid: bigint): Promise<void> =>
    new Promise((done) => votes.store(name, 0, uuid, done));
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
      expect(votes.recall('new', 0)).toBe(2n);
    });
    expect(fs.readdirSync(folder)).toEqual(['new.0.vote']);
    expect(await uuidAfterRestart('new')).toBe(2n);
  });

  test('a vote whose file a command has removed is gone when the resource is made anew', async () => {
    const votes = await hostVotes();
    await Promise.all([store(votes, 'r0', 2n), store(votes, 'r1', 4n)]);
    removeVotes(folder, ({ uuid }) => uuid === 2n);
    for (const resource of ['r0', 'r1']) await request(votes, { command: 'new-resource', resource });
    expect([votes.recall('r0', 0), votes.recall('r1', 0)]).toEqual([0n, 4n]);
  });

  test('a day after `down` a vote goes, unless its own disk may be older or the resource is back', async () => {
    const devices = {
      tiebreaker: { info: { intentionalDiskless: true } },
      current: ownDisk('0000000000000005'),
      back: ownDisk('0000000000000004'),
      detached: { info: {} },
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
    expect(fs.readdirSync(folder)).toHaveLength(6);
    await restarted.sweep(Date.now() + DAY);
    expect(fs.readdirSync(folder).map((name) => name.split('.')[0])).toEqual([
      'back',
      'crashed',
      'detached',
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
