/** Commands that inject failures, and repair them. */
import { type Command } from 'commander';
import { type Lab, LabError } from '../lab';
import { changeDisks, type DiskChange, diskChanges } from '../disk-failures';
import { between, type Change, changeDirection, cut, type Direction, heal, slow } from '../links';
import { type LabHost } from '../lab-host';
import { type LabChoice } from '../places';
import { continueHost, killHost, powerOff, startHost, stopHost } from '../power';
import { parseDuration, parseRate, parseShare } from '../quantities';
import { lookAgain } from '../tell-daemon';
import { chosenLab, hostOf, hostsOf, valueOf, withChoice } from './choice';

const duration = valueOf(parseDuration, 'a time such as 50ms or 2s.');

async function changeLinks(lab: Lab, directions: readonly Direction[], change: Change): Promise<void> {
  for (const direction of directions) changeDirection(direction, change);
  const names = new Set(directions.flatMap(({ from, to }) => [from.name, to.name]));
  await lookAgain(lab.hosts.filter(({ name }) => names.has(name)));
}

/** The link between two hosts that are named. */
function linkBetween(lab: Lab, one: string, other: string, isOneWay = false): readonly Direction[] {
  if (one === other) throw new LabError(`A link is between two hosts: name a second host besides ${one}.`);
  return between([hostOf(lab, one)], [hostOf(lab, other)], isOneWay);
}

/** Groups of hosts with `/` between them. */
function groupsOf(lab: Lab, words: readonly string[]): readonly (readonly LabHost[])[] {
  const groups: LabHost[][] = [[]];
  for (const word of words.flatMap((each) => each.split(/(\/)/)).filter(Boolean)) {
    if (word === '/') groups.push([]);
    else groups.at(-1)?.push(hostOf(lab, word));
  }
  const names = groups.flat().map(({ name }) => name);
  if (groups.length < 2 || groups.some((group) => group.length === 0) || new Set(names).size < names.length)
    throw new LabError(
      "Name groups of different hosts with '/' between them: udrbd lab partition alpha beta / gamma",
    );
  return groups;
}

interface OneWay {
  readonly oneWay?: boolean;
}
type Slowness = OneWay & {
  readonly delay?: number;
  readonly jitter?: number;
  readonly rate?: number;
  readonly loss?: number;
};

function addCommandsForPower(lab: Command): void {
  const command = (
    name: string,
    description: string,
    act: (lab: Lab, hosts: readonly LabHost[]) => void | Promise<unknown>,
  ): void => {
    withChoice(lab.command(`${name} <host...>`).description(description)).action(
      async (names: readonly string[], choice: LabChoice) => {
        const chosen = chosenLab(choice);
        await act(chosen, hostsOf(chosen, names));
      },
    );
  };
  command('kill', 'kill the daemon; its connections close', (_, hosts) => Promise.all(hosts.map(killHost)));
  command('power-off', 'cut the power: the host vanishes and loses its unflushed writes', powerOff);
  command('start', 'start a host that was killed or powered off', (chosen, hosts) =>
    Promise.all(hosts.map((host) => startHost(chosen, host))),
  );
  command('stop', 'freeze a host: its connections stay open, but it does not answer', (_, hosts) =>
    hosts.forEach(stopHost),
  );
  command('continue', 'resume a frozen host', (_, hosts) => Promise.all(hosts.map(continueHost)));
}

function addCommandsForLinks(lab: Command): void {
  withChoice(
    lab
      .command('cut <host> <peer>')
      .description('drop all packets between two hosts, without closing connections')
      .option('--one-way', 'drop only packets from the first host to the second'),
  ).action(async (one: string, other: string, options: LabChoice & OneWay) => {
    const chosen = chosenLab(options);
    await changeLinks(chosen, linkBetween(chosen, one, other, options.oneWay), cut);
  });
  withChoice(
    lab
      .command('partition <hosts...>')
      .description('cut all links between groups of hosts: alpha beta / gamma'),
  ).action(async (words: readonly string[], choice: LabChoice) => {
    const chosen = chosenLab(choice);
    const groups = groupsOf(chosen, words);
    const ends = groups.flatMap((group, index) => between(group, groups.slice(index + 1).flat()));
    await changeLinks(chosen, ends, cut);
  });
  withChoice(
    lab
      .command('slow <host> <peer>')
      .description('slow down the link between two hosts; replaces earlier settings')
      .option('--delay <time>', 'delay of each packet, such as 50ms', duration)
      .option('--jitter <time>', 'random variation of the delay', duration)
      .option('--rate <rate>', 'bandwidth, such as 20mbit', valueOf(parseRate, 'a rate such as 20mbit.'))
      .option(
        '--loss <share>',
        'share of packets that are lost and retransmitted, such as 1%',
        valueOf(parseShare, 'such as 1%.'),
      )
      .option('--one-way', 'affect only packets from the first host to the second'),
  ).action(async (one: string, other: string, options: LabChoice & Slowness) => {
    const { oneWay, delay, jitter, rate, loss } = options;
    const failure = {
      ...(delay !== undefined && { delay }),
      ...(jitter !== undefined && { jitter }),
      ...(rate !== undefined && { rate }),
      ...(loss !== undefined && { loss }),
    };
    if (Object.keys(failure).length === 0)
      throw new LabError('Say how slow: --delay 50ms, --jitter 10ms, --rate 20mbit or --loss 1%.');
    const chosen = chosenLab(options);
    await changeLinks(chosen, linkBetween(chosen, one, other, oneWay), slow(failure));
  });
  withChoice(
    lab
      .command('heal [host] [peer]')
      .description('restore all links, the links of one host, or the link between two hosts'),
  ).action(async (one: string | undefined, other: string | undefined, choice: LabChoice) => {
    const chosen = chosenLab(choice);
    const some = one === undefined ? chosen.hosts : [hostOf(chosen, one)];
    const ends =
      one === undefined || other === undefined
        ? between(some, chosen.hosts)
        : linkBetween(chosen, one, other);
    await changeLinks(chosen, ends, heal);
  });
}

export function addCommandsForFailures(lab: Command): void {
  addCommandsForPower(lab);
  addCommandsForLinks(lab);
  withChoice(
    lab
      .command('disk <host> <failure> [volume]')
      .description(`make the disks of a host, or of one volume such as r0/0, fail: ${diskChanges.join(', ')}`)
      .option('--delay <time>', 'delay of each operation on a slow disk', duration, 100),
  ).action(
    async (
      name: string,
      failure: string,
      volume: string | undefined,
      options: LabChoice & { delay: number },
    ) => {
      const chosen = chosenLab(options);
      const host = hostOf(chosen, name);
      const change = diskChanges.find((one): one is DiskChange => one === failure);
      if (change === undefined)
        throw new LabError(`Choose one of these for the disk: ${diskChanges.join(', ')}.`);
      changeDisks(host, change, volume, options.delay);
      await lookAgain([host]);
    },
  );
}
