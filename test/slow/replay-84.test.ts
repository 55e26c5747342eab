/**
 * Recorded streams of real DRBD 8.4 pairs, fed to the engine from one side: it has to say what the kernel said, packet for packet. What
 * differs is listed here, per recording, with the reason. Pings, barriers and the acks of the engine's own writes are not taken from the
 * recording (test/engine/drbd84/replay.ts).
 */
import { replay84 } from '../engine/drbd84/replay';
import { recordingNames } from '../wire/recordings';

interface Allowed {
  readonly why: string;
  /** `K N PACKET`: the kernel said it N times more; `U N PACKET`: the engine. */
  readonly packet: RegExp;
}

const everywhere: readonly Allowed[] = [
  {
    why: 'after a skipped initial sync the peer says that it is UpToDate, since its last state may have crossed the UUIDs',
    packet: /^U 1 P_STATE v\d state=0x110aa$/,
  },
  {
    why: 'the bitmap UUID of a first current UUID is random or 0, not that of a new disk',
    packet:
      /^[KU] 1 P_UUIDS v\d current=\w+ bitmap=\w+ history0=0x0 history1=0x0 (dirtyBits=0 flags=0x8|dirtyBits=(4086|512|448) flags=0x0)$/,
  },
  {
    why: 'with a configured size the kernel leaves the last 64 bits of a new bitmap clear',
    packet: /^[KU] 1 P_UUIDS v\d current=0x4 .* dirtyBits=(448|512|960|1024) /,
  },
];
const lateUuid: Allowed = {
  why: 'the kernel sends its new current UUID into a connection that it is closing',
  packet: /^K 1 P_UUIDS v0 .* dirtyBits=0 flags=0x0$/,
};
const activityLog: Allowed = {
  why: 'a Secondary keeps an activity log, as in DRBD 9, and its extents are resynced',
  packet: /^[KU] 1 (P_UUIDS v0 .* dirtyBits=(0|1024|2048) |P_COMPRESSED_BITMAP )/,
};
const fencingOption: Allowed = {
  why: 'fencing is an option of the connection, whose change is announced',
  packet: /^U 1 (P_PROTOCOL_UPDATE|P_SYNC_PARAM89) /,
};
const bothDiscard: Allowed = {
  why: 'discard-my-data on both sides is refused, as in DRBD 9',
  packet: /^K 1 (P_STATE v0 state=0x110aa|P_CONN_ST_CHG_RE)/,
};

const verifyFindings: Allowed = {
  why: 'what a verify has found is not announced as out-of-sync bits, which would start a resync by themselves',
  packet: /^[KU] 1 P_UUIDS v0 current=0x(625f76b17ca72fd7|663201192e0c3242) .* dirtyBits=[03] flags=0x0$/,
};

const listed: Readonly<Record<string, readonly Allowed[]>> = {
  '04 a': [lateUuid],
  '05 a': [
    verifyFindings,
    {
      why: 'a verify goes on behind the last result of the one before, and results come in any order',
      packet: /^(U 1 P_OV_REQUEST v0 sector=(5[89]\d|[6-9]\d\d|10[0-2]\d) |K 1 P_STATE v0 state=0x110a9)/,
    },
  ],
  '05 b': [
    verifyFindings,
    {
      why: 'a Secondary asks for a resync of what a verify has found',
      packet: /^[KU] 1 P_UUIDS .* dirtyBits=3 /,
    },
  ],
  '07 a': [lateUuid],
  '08 a': [
    {
      why: 'a node promoted while alone sets the lowest bit of its UUID at the connect',
      packet: /^[KU] 1 P_UUIDS v0 current=0x9a51cfcbd988950[01] /,
    },
  ],
  '09 a': [lateUuid],
  '10 a': [
    {
      why: 'the writes that overlapped in the recording follow each other here',
      packet: /^(K 1 (P_RETRY_WRITE|P_SUPERSEDED)|U \d (P_WRITE_ACK|P_BARRIER_ACK)) /,
    },
  ],
  '10 b': [{ why: 'overlapping writes of two Primaries end the connection, as in DRBD 9', packet: /^K / }],
  '11 a': [
    {
      why: 'the first attach, which the kernel refused as unclean, succeeds: the second changes options',
      packet: /^U 1 P_SYNC_PARAM89 /,
    },
    {
      why: 'a graceful detach does not make a crashed Primary',
      packet: /^[KU] 1 P_UUIDS .* dirtyBits=1024 /,
    },
  ],
  '11 b': [activityLog],
  '12 a': [bothDiscard],
  '12 b': [bothDiscard],
  '13 b': [
    {
      why: 'how far the resync has come follows the clock',
      packet: /^[KU] 1 P_UUIDS v0 current=0x9d59794f7514d7f6 /,
    },
  ],
  '14 a': [
    {
      why: 'a node that goes Ahead creates a new current UUID',
      packet: /^(U 1 P_UUIDS|[KU] 1 P_SYNC_UUID) /,
    },
  ],
  '15 a': [{ why: 'the node that is asked to grow does so after its peer', packet: /^[KU] 1 P_UUIDS v1 / }],
  '16 b': [activityLog],
  '17 a': [fencingOption],
  '17 b': [fencingOption],
  '19 a': [lateUuid, { why: 'both nodes disconnect at the same moment', packet: /^[KU] 1 P_CONN_ST_CHG_RE/ }],
  '20 a': [lateUuid],
  '20 b': [
    { why: 'how far a verify has come when it is aborted follows the clock', packet: /^U 1 P_OV_REQUEST / },
  ],
};

/** The sizes of the engine's resync requests differ from the recorded ones, so the player answers them itself. */
const SERVES_RESYNC = ['01 b', '11 b', '13 b', '16 b'];

const runs = recordingNames().filter((name) => name.startsWith('84/'));

test('there are 20 recordings', () => expect(runs).toHaveLength(20));

test.each(runs.flatMap((run) => ['a', 'b'].map((node) => ({ run, node }))))(
  'recording $run, the engine as $node',
  ({ run, node }) => {
    const key = `${run.slice(3, 5)} ${node}`;
    const { said, problems } = replay84(run, node, SERVES_RESYNC.includes(key));
    const all = [...said.values()];
    const packets = all.reduce((sum, { kernel }) => sum + kernel.length, 0);
    const same = packets - all.reduce((sum, { owed }) => sum + owed, 0);
    process.stderr.write(`recording ${run} as ${node}: ${same} of ${packets} packets as the kernel's\n`);
    const differences = all.flatMap((stream) => stream.differences);
    const allowed = listed[key] ?? [];
    expect(problems).toEqual([]);
    expect(
      differences.filter((line) => ![...everywhere, ...allowed].some(({ packet }) => packet.test(line))),
    ).toEqual([]);
    expect(allowed.filter(({ packet }) => !differences.some((line) => packet.test(line)))).toEqual([]);
    expect(same * 2).toBeGreaterThanOrEqual(Math.max(packets, 30));
  },
);
