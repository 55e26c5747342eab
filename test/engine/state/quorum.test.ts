// Differences from the kernel module that are tested here:
// - One of two disks is lost, with a tiebreaker and `quorum-minimum-redundancy 2`. udrbd: no quorum: a tiebreaker
//   replaces a vote, not a copy. Kernel module: the tiebreaker keeps quorum, and writes complete with one copy.
import {
  hasCopies,
  hasVotes,
  type QuorumNode,
  surelyKeepsQuorum,
  tallyAfterLeaving,
} from '../../../src/contract/quorum';
import { DiskState } from '../../../src/contract/states';
import { decideQuorum, type QuorumInput, type QuorumPeer } from '../../../src/engine/facts/quorum';

const peer = (given: Partial<QuorumPeer>): QuorumPeer => ({
  connected: false,
  pdsk: DiskState.DUnknown,
  intentionalDiskless: false,
  tiebreaker: true,
  allowRemoteRead: true,
  slotOutdated: false,
  lost: false,
  leftLast: false,
  quorate: false,
  knowsNoUuid: false,
  ...given,
});
const upToDate = peer({ connected: true, pdsk: DiskState.UpToDate });
const syncing = peer({ connected: true, pdsk: DiskState.Inconsistent });
const absent = peer({});
const outdated = peer({ pdsk: DiskState.Outdated });
const quorumless = peer({ lost: true });
const client = peer({ connected: true, pdsk: DiskState.Diskless, intentionalDiskless: true });
const absentClient = peer({ intentionalDiskless: true });
const detached = peer({ connected: true, pdsk: DiskState.Diskless });

const blind = peer({ ...detached, knowsNoUuid: true });

const input = (peers: readonly QuorumPeer[], given: Partial<QuorumInput> = {}): QuorumInput => ({
  quorum: 'majority',
  minimumRedundancy: 'off',
  disk: DiskState.UpToDate,
  seat: 'disk',
  quorumNow: true,
  hadTiebreaker: false,
  countedDisks: peers.length + 1,
  peers,
  ...given,
});

describe('quorum', () => {
  test.each<[string, readonly QuorumPeer[], Partial<QuorumInput>, boolean]>([
    ['alone in the cluster', [], {}, true],
    ['two nodes, peer there', [upToDate], {}, true],
    ['two nodes, peer gone', [absent], {}, false],
    ['two nodes, peer outdated: last man standing', [outdated], {}, true],
    ['three nodes, one gone', [upToDate, absent], {}, true],
    ['three nodes, both gone', [absent, absent], {}, false],
    ['three nodes, one outdated, one gone', [outdated, absent], {}, false],
    ['three nodes, one outdated, one there', [outdated, upToDate], {}, true],
    ['three nodes, both outdated', [outdated, outdated], {}, true],
    ['a syncing peer is present', [syncing, absent], {}, true],
    ['a detached peer is present', [detached, absent], {}, true],
    [
      'five nodes, two quorumless, one outdated, one there',
      [quorumless, quorumless, outdated, upToDate],
      {},
      false,
    ],
    ['three nodes, the lost one is known to be without us', [upToDate, quorumless], {}, true],
    ['two nodes that parted in agreement', [quorumless], {}, true],
    [
      'the client went with the other one',
      [peer({ ...quorumless, leftLast: true }), peer({ ...absentClient, leftLast: true })],
      {},
      false,
    ],
    [
      'the client left before the other one did',
      [peer({ ...quorumless, leftLast: true }), absentClient],
      {},
      true,
    ],
    ['all: two of three are away, nobody unknown', [quorumless, outdated], { quorum: 'all' }, false],
    ['quorum off', [absent, absent], { quorum: 'off' }, true],
    ['all: one gone', [upToDate, absent], { quorum: 'all' }, false],
    ['all: all there', [upToDate, upToDate], { quorum: 'all' }, true],
    ['a number: reached', [upToDate, absent], { quorum: 2 }, true],
    ['a number: missed', [upToDate, absent], { quorum: 3 }, false],
    ['too few UpToDate copies', [syncing, syncing], { minimumRedundancy: 'majority' }, false],
    ['enough UpToDate copies', [upToDate, syncing], { minimumRedundancy: 'majority' }, true],
    ['a peer nobody reads from does not vote', [peer({ allowRemoteRead: false })], {}, true],
    ['tiebreaker client keeps quorum', [absent, client], {}, true],
    ['a tiebreaker is no second copy', [absent, client], { minimumRedundancy: 2 }, false],
    ['a majority of the copies that are left', [absent, client], { minimumRedundancy: 'majority' }, true],
    ['tiebreaker client grants none', [absent, client], { quorumNow: false }, false],
    ['a node without disk and UUID, beside the tiebreaker', [blind, client], { quorumNow: false }, true],
    ['such a node without the tiebreaker', [blind, absentClient], { quorumNow: false }, false],
    ['such a node keeps quorum', [blind, absentClient], {}, true],
    ['such a node votes among three disks', [blind, absent], { quorumNow: false }, true],
    ['a detached peer that knows the UUID', [detached, absentClient], { quorumNow: false }, true],
    ['the client is away too', [absent, absentClient], {}, false],
    ['one of two clients is no majority of clients', [absent, client, absentClient], {}, false],
    ['a client that may not break ties', [absent, peer({ ...client, tiebreaker: false })], {}, false],
  ])('%s', (_name, peers, given, expected) => {
    expect(decideQuorum(input(peers, given)).have).toBe(expected);
  });

  test.each<[string, readonly QuorumPeer[], Partial<QuorumInput>, boolean]>([
    ['a quorate UpToDate peer vouches', [peer({ ...upToDate, quorate: true })], {}, true],
    ['a diskless node between one peer and nothing', [absent, peer({ ...upToDate })], {}, false],
    ['a peer whose disk is detached, and one without quorum', [detached, upToDate], {}, false],
    ['both diskful peers there', [upToDate, upToDate], { seat: 'diskless' as const }, true],
    ['a client that sees nobody', [absent, absent], { seat: 'diskless' as const }, false],
  ])('without a disk: %s', (_name, peers, given, expected) => {
    expect(decideQuorum(input(peers, { disk: DiskState.Diskless, ...given })).have).toBe(expected);
  });

  test.each<[string, QuorumInput]>([
    ['1 of 3 nodes visible, need 2 for quorum', input([absent, absent])],
    [
      '1 of 3 nodes up_to_date, need 2 for quorum-minimum-redundancy',
      input([syncing, syncing], { minimumRedundancy: 'majority' }),
    ],
    ['no UpToDate peer with quorum', input([absent], { disk: DiskState.Diskless })],
  ])('is refused with: %s', (text, given) => {
    expect(decideQuorum(given).text).toBe(text);
  });
});

describe('what if a node leaves', () => {
  const node = (link: QuorumNode['link'], disk: DiskState): QuorumNode => ({ isVoter: true, link, disk });
  const good = node('connected', DiskState.UpToDate);
  const leaving = node('left', DiskState.UpToDate);

  test.each<[string, QuorumNode, boolean, boolean]>([
    ['has left too', node('left', DiskState.Outdated), false, true],
    ['is cut off', node('cut-off', DiskState.Outdated), false, false],
    ['has left a diskless Primary as Outdated', node('left', DiskState.Outdated), true, true],
    ['is unknown to a diskless Primary', node('left', DiskState.DUnknown), true, false],
  ])('the second of three disks leaves, and the third %s', (_name, third, isDiskless, isEnough) => {
    const left = tallyAfterLeaving([good, leaving, third], isDiskless);
    expect([hasVotes('majority', left), hasCopies('majority', left)]).toEqual([isEnough, isEnough]);
  });

  test('where a plan is sure of quorum, the engine keeps it', () => {
    const upTo = (most: number): number[] => Array.from({ length: most + 1 }, (_, count) => count);
    const times = (count: number, one: QuorumPeer): QuorumPeer[] => new Array<QuorumPeer>(count).fill(one);
    let sure = 0;
    for (const [good, behind, away, clients, awayClients] of [3, 2, 2, 2, 2].reduce<number[][]>(
      (lists, most) => lists.flatMap((list) => upTo(most).map((count) => [...list, count])),
      [[]],
    ) as [number, number, number, number, number][]) {
      const disks = 1 + good + behind + away;
      const all = { disks, nodes: disks + clients + awayClients };
      if (!surelyKeepsQuorum(all, { nodes: 1 + good + behind + clients, copies: 1 + good })) continue;
      const peers = [
        ...times(good, upToDate),
        ...times(behind, detached),
        ...times(away, absent),
        ...times(clients, client),
        ...times(awayClients, absentClient),
      ];
      const { have } = decideQuorum(input(peers, { minimumRedundancy: disks > 2 ? 'majority' : 'off' }));
      expect({ peers, have }).toEqual({ peers, have: true });
      sure++;
    }
    expect(sure).toBeGreaterThan(100);
  });
});
