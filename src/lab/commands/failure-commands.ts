/** Commands that inject failures, and repair them. */
import fs from 'node:fs';
import path from 'node:path';
import { Argument, type Command, Option } from 'commander';
import { type Lab, LabError } from '../lab';
import { changeDisks, type DiskChange, diskChanges } from '../disk-failures';
import { type HostDisk, hostDisks, realFile } from '../host-disks';
import { resourcesOn } from '../in-this-process';
import { between, type Change, changeDirection, cut, type Direction, heal, slow } from '../links';
import { type LabHost } from '../lab-host';
import { type LabChoice } from '../places';
import { continueHost, killHost, powerOff, startHost, stopHost } from '../power';
import { parseDuration, parseRate, parseShare } from '../quantities';
import { lookAgain } from '../tell-daemon';
import { chosenLab, hostOf, hostsOf, valueOf, withChoice } from './choice';

const duration = valueOf(parseDuration, 'a time such as 50ms or 2s.');

/** Links are known by their addresses: a resource that uses others would go on unharmed, and its test would pass. */
async function mustUseLinks(lab: Lab, directions: readonly Direction[]): Promise<void> {
  // The lab has given the addresses to proxies and stacked resources itself.
  if (lab.shape === undefined || lab.shape.proxy === true) return;
  for (const [from, ends] of Map.groupBy(directions, (one) => one.from))
    for (const { name, connections } of (await resourcesOn(lab, from)) ?? [])
      for (const { to } of ends) {
        const paths = connections.filter((one) => one.name === to.name).flatMap((one) => one.paths);
        const other = paths.find(({ remote }) => remote.host !== to.address)?.remote.host;
        if (other !== undefined)
          throw new LabError(
            `${name} on ${from.name} reaches ${to.name} at ${other}, which the lab cannot disturb. Use ${to.name}'s address ${to.address} in that resource.`,
          );
      }
}

async function changeLinks(lab: Lab, directions: readonly Direction[], change: Change): Promise<void> {
  if (change !== heal) await mustUseLinks(lab, directions);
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
  ): Command =>
    withChoice(lab.command(`${name} <host...>`).description(description)).action(
      async (names: readonly string[], choice: LabChoice) => {
        const chosen = chosenLab(choice);
        await act(chosen, hostsOf(chosen, names));
      },
    );
  command('kill', 'kill the daemon; its connections close', (_, hosts) => Promise.all(hosts.map(killHost)));
  command('power-off', 'cut the power: the host vanishes and loses its unflushed writes', powerOff);
  command('start', 'start a host that was killed or powered off', (chosen, hosts) =>
    Promise.all(hosts.map((host) => startHost(chosen, host))),
  ).alias('power-on');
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

/** `which` is RESOURCE, RESOURCE/VOLUME or the path of a disk. Undefined stands for all disks. */
async function chosenDisks(
  lab: Lab,
  host: LabHost,
  which: string | undefined,
): Promise<readonly HostDisk[] | undefined> {
  const resources = await resourcesOn(lab, host);
  const known = hostDisks(host, resources ?? []);
  if (which === undefined && (known.length > 0 || resources === undefined)) return undefined;
  if (which !== undefined && path.isAbsolute(which)) {
    const file = realFile(which);
    if (fs.existsSync(file)) return [known.find((disk) => disk.file === file) ?? { file }];
  }
  const disks = known.filter(({ volume }) => `${volume}/`.startsWith(`${which}/`));
  if (disks.length > 0) return disks;
  const volumes = new Set(known.map(({ file, volume }) => volume ?? file));
  throw new LabError(
    `${host.name} has no disk${which === undefined ? '' : ` for ${which}`}. ` +
      (volumes.size === 0 ? '' : `It has: ${[...volumes].join(' ')}. `) +
      'Name a disk that is not attached yet by its absolute path.',
  );
}

export function addCommandsForFailures(lab: Command): void {
  addCommandsForPower(lab);
  addCommandsForLinks(lab);
  withChoice(
    lab
      .command('disk')
      .description("make a host's disks fail, or mend them")
      .argument('<host>')
      .addArgument(new Argument('<failure>', 'what the disks do from now on').choices(diskChanges))
      .argument('[volume]', 'only this RESOURCE, RESOURCE/VOLUME or path of a disk')
      .addOption(
        new Option('--delay <time>', 'delay of each operation on a slow disk')
          .argParser(duration)
          .default(100, '100ms'),
      ),
  ).action(
    async (
      name: string,
      change: DiskChange,
      which: string | undefined,
      options: LabChoice & { delay: number },
    ) => {
      const chosen = chosenLab(options);
      const host = hostOf(chosen, name);
      const mendsAll = change === 'mend' && which === undefined;
      changeDisks(host, change, mendsAll ? undefined : await chosenDisks(chosen, host, which), options.delay);
      await lookAgain([host]);
    },
  );
}
