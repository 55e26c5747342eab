import { type NamedRun, testNamedRuns } from './named-runs';

const named =
  (hosts: number, mix: NamedRun['mix']) =>
  ([seed, why]: readonly [number, string]): NamedRun => ({ seed, hosts, mix, why });

/** Seeds of three hosts that found a bug of the engine, and what it was. */
const foundBugs: readonly (readonly [seed: number, bug: string])[] = [
  [23, 'a block that a newer write superseded was announced as in sync to a third host'],
  [36, 'a late acknowledgement cleared the bit of a newer write'],
  [177, 'the partial bitmap of an interrupted resync was copied for another host'],
  [216, 'bits that told of the last writes of a crashed Primary were cleared by a bitmap of somebody else'],
  [215, 'a resync that ended cancelled one from a newer generation'],
  [227, 'the mark of a crashed Primary was gone before all peers were compared with it'],
  [231, 'no new generation began after a crash at the end of a resync'],
  [279, 'the missed-end flag of an attempt to connect that failed served for the next one'],
  [475, 'bits stayed set between two hosts that a third one had brought in sync'],
  [476, 'a peer that waited for the bitmap was not told about blocks that were written meanwhile'],
  [690, 'an acknowledgement that arrived after the announcement set bits again'],
  [950, 'an Outdated host of another generation was raised with its connected peer'],
  [1015, 'a resync from a crashed Primary was cancelled because another one ended'],
  [1050, 'a resync that ended left the other ones at the generation it began with'],
  [1155, 'a paused resync kept its turn'],
  [1137, 'a promotion began no generation although an absent host had caught up through another one'],
  [1157, 'three hosts owed each other what they had of a crashed Primary, in a ring'],
  [1499, 'what a third host lacked was forgotten because a target-to-be said that it lacked nothing'],
  [1598, 'after a resync to a newer generation one from a crashed Primary of the old generation went on'],
  [1771, 'a source was called unstable for ever although a Primary had synced it before its turn came'],
  [1860, 'an Outdated host took the name of a generation whose writes it did not get'],
  [2158, 'bits were cleared because a host in the middle of its resync was said to be in sync with a third'],
  [2257, 'marked blocks were forgotten when two hosts of one generation met again without a resync'],
];
testNamedRuns('three hosts that found a bug of the engine', foundBugs.map(named(3, 'basic')));

/** The same, with quorum. */
const foundBugsWithQuorum: readonly (readonly [seed: number, bug: string])[] = [
  [7, 'writes that had waited for their turn when the Primary was lost counted as received'],
  [38, 'a peer ack named writes that the peer had acknowledged in an earlier connection'],
  [5151, 'a host without a disk took the one that came for the last one left, and gave it quorum'],
];
testNamedRuns('three hosts with quorum that found a bug', foundBugsWithQuorum.map(named(3, 'quorum')));

/** The same where a majority of the disks has to be UpToDate. */
const foundBugsWithCopies: readonly (readonly [seed: number, bug: string])[] = [
  [7007, 'the source of a resync was lost as it ended: alone it counted its target as Outdated'],
  [7243, 'who had been Outdated before quorum was lost did not count, and had been synced by another host'],
  [7153, 'two disks that had lost the last writes of a Primary without a disk forgot what was marked'],
  [7305, 'as 7153'],
  [
    41112,
    'two disks parted: one kept its quorum by the third host, the other one because nobody else could have it',
  ],
  [40044, 'a host without a disk did not count the vote of a disk that was detached'],
  [41201, 'a disk that came back to a Primary without one missed what was written before it said UpToDate'],
  [41269, 'as 41112, where the third host had come while there was no quorum'],
  [
    7047,
    'writes kept for want of quorum were given up when their Primary became a target of who never had them',
  ],
  [41268, 'as 7047'],
  [40064, 'the source of a resync answered what a former one had asked for'],
  [60024, 'a host without a disk kept the quorum of a disk that another one had gone on from'],
  [61106, 'as 60024'],
  [61111, 'a target forgot its marks for another source of the same generation, which lacked some of them'],
  [41170, 'the same where all have to agree: one of three took the other two for too few'],
  [
    62048,
    'a client helped two disks to have quorum, one after the other, although it knew that the first had gone on',
  ],
  [63157, 'two hosts synced each other what was marked, and the Primary without a disk lost quorum by that'],
];
testNamedRuns('three hosts with copies that found a bug', foundBugsWithCopies.map(named(3, 'copies')));

const fourWithCopies: readonly (readonly [seed: number, bug: string])[] = [
  [50015, 'two targets of unstable sources were left alone next to an UpToDate host of their generation'],
];
testNamedRuns('four hosts with copies that found a bug', fourWithCopies.map(named(4, 'copies')));

testNamedRuns('three hosts whose disks grow', [
  named(
    3,
    'grow',
  )([4100013, 'a disk came back with its old size and was sent the longer bitmap of its peers']),
]);

const fourWithQuorum: readonly (readonly [seed: number, bug: string])[] = [
  [
    4100012,
    'a write was answered when the only disk that may hold it had come back, and not yet been sent it again',
  ],
];
testNamedRuns('four hosts with quorum that found a bug', fourWithQuorum.map(named(4, 'quorum')));

/** Seeds of three hosts that the judge called wrong although the hosts were right. */
const wronglyBlamed: readonly (readonly [seed: number, claim: string])[] = [
  [65, 'writes that nobody promised to keep'],
  [102, 'a pair of Secondaries whose view of the lost Primary was old'],
  [310, 'a demotion that never reached the medium'],
  [1440, 'the promotion of a host that had lost its cache, when another one still had everything'],
  [1706, 'the same after the Primary had crashed'],
];
testNamedRuns('three hosts that the judge wrongly blamed', wronglyBlamed.map(named(3, 'basic')));

const blamedWithCopies: readonly (readonly [seed: number, claim: string])[] = [
  [60100, 'a write that a host had lost with its cache, and was promoted without'],
  [60156, 'blocks that are brought over only when the Primary is demoted, for want of quorum'],
];
testNamedRuns(
  'three hosts with copies that the judge wrongly blamed',
  blamedWithCopies.map(named(3, 'copies')),
);

/** Seeds of five hosts that found a bug of the engine, and what it was. */
const foundWithFive: readonly (readonly [seed: number, bug: string])[] = [
  [1, 'two hosts both waited for a bitmap'],
  [10, 'a host that had gone on was marked Outdated at the end of a resync'],
  [15, 'a host announced as in sync what it knew of an older generation'],
  [
    31,
    'the target of two hosts was still taken for in sync with the first when it had taken data of the second',
  ],
  [60, 'a host announced as in sync what it knew of an older generation'],
  [70, 'as with 31'],
  [72, 'the data of a crashed Primary did not get from its target to hosts that were connected to that'],
  [98, 'a host announced as in sync what it knew of an older generation'],
  [112, 'no bitmap came for a reconciliation that only one side had begun'],
  [143, 'a host announced another one as in sync that had taken data from a third'],
];
testNamedRuns('five hosts that found a bug of the engine', foundWithFive.map(named(5, 'basic')));

/** Seeds of the full mix that found a bug of the engine, and what it was. */
const foundByFullMix: readonly (readonly [hosts: number, seed: number, bug: string])[] = [
  [3, 502437, 'a host that became target by attaching sent no bitmap to a peer that waited for one'],
  [3, 501062, 'a disk that a diskless Primary had doubted became UpToDate when somebody else was lost'],
  [4, 501830, 'a Primary whose disk was being synced took older data for what it had exposed'],
  [5, 501891, 'an Outdated host next to a diskless Primary followed a peer that had not heard of it'],
  [4, 502352, 'the target of a resync had got all of it, was lost before it said so, and passed for in sync'],
  [4, 502264, 'one side compared the bits it had told the other side, which compared those it had by then'],
  [4, 502609, 'a Primary that could not commit a connect left its peer Connected alone'],
  [5, 502788, 'a host that became Outdated did not see that the verify was over'],
  [3, 502724, 'a diskless Primary attached a disk, and an older one was trusted again'],
];
testNamedRuns(
  'the full mix that found a bug of the engine',
  foundByFullMix.map(([hosts, seed, why]) => ({ seed, hosts, mix: 'full', why })),
);

/** Seeds of four hosts whose disks grow. */
const foundByGrowth: readonly (readonly [seed: number, bug: string])[] = [
  [2, 'two sources of one generation were taken for in sync in the storage that was new'],
  [14, 'an attached disk was smaller than the device that its host had without it'],
];
testNamedRuns('four hosts whose disks grow', foundByGrowth.map(named(4, 'grow')));
testNamedRuns('three hosts whose disks grow', [
  {
    seed: 762024,
    hosts: 3,
    mix: 'grow',
    why: 'two hosts agreed on a size that they no longer knew each other to have',
  },
  {
    seed: 5018,
    hosts: 3,
    mix: 'grow',
    why: 'a block of new storage was asked for that the source had not heard of yet',
  },
]);
testNamedRuns('applications that read all the time', [
  {
    seed: 10100030,
    hosts: 2,
    mix: 'full',
    why: 'resume-io without data asked for a new generation for ever',
  },
  {
    seed: 10110094,
    hosts: 3,
    mix: 'quorum',
    why: 'a withheld write counted as done when its last disk went with quorum',
  },
  {
    seed: 10200006,
    hosts: 4,
    mix: 'quorum',
    why: 'a read failed between the return of quorum and that of the data',
  },
]);
testNamedRuns('a frozen Primary without a disk', [
  { seed: 7200095, hosts: 3, mix: 'quorum', why: 'its successor wrote in its generation, and both went on' },
]);
testNamedRuns('disks that were left alone, and what the judge wrongly blamed', [
  {
    seed: 8100352,
    hosts: 3,
    mix: 'fenced',
    why: 'a disk stayed Consistent when its source had become UpToDate',
  },
  { seed: 8100378, hosts: 3, mix: 'fenced', why: 'a source stayed Outdated when the Primary went on' },
  { seed: 8100328, hosts: 3, mix: 'copies', why: 'a target lost a kept write to an older source' },
  { seed: 8100208, hosts: 3, mix: 'quorum', why: 'a crashed Primary took back a write while a flush waited' },
  { seed: 8100472, hosts: 4, mix: 'quorum', why: 'an Inconsistent disk was a source, and sought none' },
  { seed: 8100257, hosts: 5, mix: 'quorum', why: 'a read was under way when the counters were looked at' },
]);
