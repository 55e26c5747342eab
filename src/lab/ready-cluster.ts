/** Brings the hosts of a fresh lab to connected, up-to-date resources by the commands that an administrator types. */
import { setTimeout as pause } from 'node:timers/promises';
import { type Condition, whyNot } from './conditions';
import { type Lab, LabError, startCommands } from './lab';
import { disksOf, type LabHost } from './lab-host';
import { labStatus, type LabStatus } from './lab-status';
import { isObject, type Member, membersByResource } from './resource-members';
import { type Answer, ask } from './run-on-host';

/** Milliseconds for each host: connections are made one after the other, and there are more of them with each host. */
const PATIENCE = 20_000;

/** How drbdadm is run there. */
type Drbdadm = (lab: Lab, host: LabHost, ...words: readonly string[]) => Promise<Answer>;
const asProgram: Drbdadm = (lab, host, ...words) => ask(host, lab.configFile, ['drbdadm', ...words]);

async function must(run: Drbdadm, lab: Lab, host: LabHost, ...words: readonly string[]): Promise<void> {
  const { exitCode, stdout, stderr } = await run(lab, host, ...words);
  if (exitCode !== 0)
    throw new LabError(
      `${host.name}: 'drbdadm ${words.join(' ')}' failed (${exitCode}):\n${stderr}${stdout}`,
    );
}

/** Meta-data for new disks, with room for `maxPeers`, and everything up. */
export async function beginHost(lab: Lab, host: LabHost, maxPeers: number, run = asProgram): Promise<void> {
  if (disksOf(host).length > 0)
    await must(run, lab, host, 'create-md', '--force', `--max-peers=${maxPeers}`, 'all');
  for (const command of startCommands(lab, host)) await must(run, lab, host, command, 'all');
}

export async function makeReady(
  lab: Lab,
  maxPeers = Math.max(1, lab.hosts.length - 1),
  run = asProgram,
): Promise<void> {
  await Promise.all(lab.hosts.map((host) => beginHost(lab, host, maxPeers, run)));
  const resources = [...membersByResource(await labStatus(lab))];
  await untilAll(
    lab,
    resources.flatMap(([name, members]) => connectionsWithin(name, members)),
  );
  const begun: Condition[] = [];
  const toBegin = new Map<LabHost, string[]>();
  const alone = new Map<LabHost, string[]>();
  for (const [name, members] of resources) {
    const withDisks = members.filter(({ volumes }) => volumes.length > 0);
    const [first] = withDisks;
    const host = lab.hosts.find((one) => one.name === first?.host);
    if (first === undefined || host === undefined) continue;
    if (first.peers.length === 0) {
      alone.getOrInsert(host, []).push(name);
    } else if (members.length > 1) {
      // All disks are empty: nothing has to be copied.
      toBegin.set(host, [
        ...(toBegin.get(host) ?? []),
        ...first.volumes.map((volume) => `${name}/${volume}`),
      ]);
    } else {
      // The other end is a stacked resource, which its user brings up: the first data come from there.
      continue;
    }
    begun.push(...withDisks.map((member) => condition([member.host, name], 'disk', 'UpToDate')));
  }
  // One command for all: each reads the whole configuration.
  for (const [host, names] of alone) {
    await must(run, lab, host, 'primary', '--force', ...names);
    await must(run, lab, host, 'secondary', ...names);
  }
  for (const [host, volumes] of toBegin)
    await must(run, lab, host, 'new-current-uuid', '--clear-bitmap', ...volumes);
  await untilAll(lab, begun);
}

const condition = (names: readonly string[], field: string, value: string): Condition => ({
  names,
  field,
  value,
  isNegated: false,
});

function connectionsWithin(resource: string, members: readonly Member[]): readonly Condition[] {
  const hosts = members.map(({ host }) => host);
  return members.flatMap(({ host, peers }) =>
    peers
      .filter((peer) => hosts.includes(peer))
      .map((peer) => condition([host, resource, peer], 'connection', 'Connected')),
  );
}

/** What one host says of one resource: each condition looks at everything that it is shown. */
function onlyResource(status: LabStatus): (names: readonly string[]) => LabStatus {
  const parts = new Map<string, LabStatus>();
  for (const host of status.hosts)
    for (const resource of host.resources.filter(isObject))
      parts.set(`${host.name} ${String(resource.name)}`, {
        ...status,
        hosts: [{ ...host, resources: [resource] }],
      });
  return ([host, resource]) => parts.get(`${host} ${resource}`) ?? status;
}

async function untilAll(lab: Lab, conditions: readonly Condition[]): Promise<void> {
  const deadline = performance.now() + PATIENCE * Math.max(3, lab.hosts.length);
  for (let wait = 1; ; wait = Math.min(2 * wait, 50)) {
    const status = onlyResource(await labStatus(lab));
    const left = conditions.map((one) => whyNot(status(one.names), one)).find((text) => text !== undefined);
    if (left === undefined) return;
    if (performance.now() > deadline)
      throw new LabError(`Timed out waiting for the hosts to connect: ${left}`);
    await pause(wait);
  }
}
