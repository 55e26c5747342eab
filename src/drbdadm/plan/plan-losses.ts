/** The calls of a plan that destroy data, or can, and what they destroy. */
import { type BackEndCall, type Plan, type Step } from '../planning/plan';
import { type Config } from '../../config/model';
import { optionById } from '../../options/catalogue';
import { parseConfigValue } from '../../options/value';

export interface Loss {
  readonly resource: string;
  readonly what: string;
}

interface Rule {
  readonly tool: BackEndCall['tool'];
  readonly command: string;
  /** Only with this option. */
  readonly option?: string;
  readonly what: string;
}

const OWN_DISK = "this host's disk is overwritten with a peer's data";
const HISTORY =
  'the meta-data are overwritten: the disk loses its history, and its data are overwritten when it connects to a peer that has data';

const rules: readonly Rule[] = [
  {
    tool: 'drbdsetup',
    command: 'connect',
    option: 'discard-my-data',
    what: 'all changes on this host that the peer lacks are discarded, also if its data are older',
  },
  {
    tool: 'drbdsetup',
    command: 'attach',
    option: 'discard-my-data',
    what: 'in a split brain with a connected peer, all changes on this disk that the peer lacks are discarded',
  },
  { tool: 'drbdsetup', command: 'invalidate', what: OWN_DISK },
  {
    tool: 'drbdsetup',
    command: 'invalidate-remote',
    what: "the peer's disk is overwritten with this host's data",
  },
  {
    tool: 'drbdsetup',
    command: 'primary',
    option: 'force',
    what: "this host's data become UpToDate even if they are old or inconsistent: writes that only peers have are lost",
  },
  {
    tool: 'drbdsetup',
    command: 'secondary',
    option: 'force',
    what: 'writes that programs have not flushed are lost, and their I/O fails',
  },
  {
    tool: 'drbdsetup',
    command: 'detach',
    option: 'force',
    what: 'writes in flight to the disk are given up',
  },
  {
    tool: 'drbdsetup',
    command: 'new-current-uuid',
    option: 'clear-bitmap',
    what: 'the out-of-sync bits are discarded: blocks that differ between the disks are never resynced',
  },
  {
    tool: 'drbdsetup',
    command: 'new-current-uuid',
    option: 'force-resync',
    what: "the peers' disks are overwritten with this host's data",
  },
  {
    tool: 'drbdsetup',
    command: 'resize',
    option: 'size',
    what: 'if the device is larger now, the data beyond the new size are lost',
  },
  {
    tool: 'drbdmeta',
    command: 'create-md',
    what: `${HISTORY}. Internal meta-data overwrite the end of the disk`,
  },
  { tool: 'drbdmeta', command: 'wipe-md', what: HISTORY },
  { tool: 'drbdmeta', command: 'invalidate', what: OWN_DISK },
  {
    tool: 'drbdmeta',
    command: 'set-gi',
    what: 'the generation identifiers are overwritten, and with them the record of which host has the newer data',
  },
];

/** The tools take any unambiguous beginning of an option's name. */
const isGiven = (option: string, words: readonly string[]): boolean =>
  words.some((word) => {
    const [, name = '', value] = /^--([^=]+)(?:=(.*))?$/s.exec(word) ?? [];
    return name !== '' && option.startsWith(name) && value !== 'no' && value !== '0';
  });

function lossesOfCall({ tool, words, resource }: BackEndCall): readonly Loss[] {
  // drbdmeta's command follows minor, format, device and index.
  const command = tool === 'drbdmeta' ? words.slice(4).find((word) => !word.startsWith('-')) : words[0];
  return rules
    .filter(
      (rule) =>
        rule.tool === tool &&
        rule.command === command &&
        (rule.option === undefined || isGiven(rule.option, words)),
    )
    .map(({ what }) => ({ resource, what }));
}

const isCall = (value: unknown): value is BackEndCall =>
  typeof value === 'object' && value !== null && 'tool' in value && 'words' in value;

/** Whatever kind of step it is, and however it chooses among its calls. */
const callsIn = (value: Step | object): readonly BackEndCall[] =>
  isCall(value)
    ? [value]
    : Object.values(value).flatMap((part: unknown) =>
        typeof part === 'object' && part !== null ? callsIn(part) : [],
      );

/** `running` knows the size of a device only if it was configured. */
function isGrowth({ words }: BackEndCall, running: Config | undefined): boolean {
  const sectors = (text: string | undefined): number =>
    Number(text && parseConfigValue(optionById('disk.size'), text));
  const volumes = running?.resources.flatMap(({ me }) => me?.volumes ?? []);
  const volume =
    words[0] === 'resize' ? volumes?.find(({ minor }) => words.includes(String(minor))) : undefined;
  const before = sectors(volume?.diskOptions.find(({ name }) => name === 'size')?.value);
  return (
    before > 0 && sectors(words.find((word) => word.startsWith('--size='))?.slice('--size='.length)) >= before
  );
}

export function lossesOf({ groups, deferred }: Plan, running: Config | undefined): readonly Loss[] {
  const steps = [...groups, ...deferred.filter(({ cancelled }) => cancelled !== true)].flatMap(
    (group) => group.steps,
  );
  const all = steps
    .flatMap(callsIn)
    .filter((call) => !isGrowth(call, running))
    .flatMap(lossesOfCall);
  return [...new Map(all.map((loss) => [`${loss.resource} ${loss.what}`, loss])).values()];
}
