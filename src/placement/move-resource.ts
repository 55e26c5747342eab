/** Moves one resource with its services, by the means of its manager, and checks that it runs there. */
import { printMarkCommand, restoreToRepeat, showsMark } from '../diagnosis/unfinished-restore';
import { setTimeout as pause } from 'node:timers/promises';
import {
  below,
  configurationOf,
  drbdPrimitive,
  idOf,
  parseCib,
  whyBanned,
  whyUnmanaged,
} from '../diagnosis/cib';
import { printable } from '../drbdadm/why/why-text';
import { type ClusterAnswers, primariesOf, wantedBy, wantsDisk } from '../health/answers';
import { type NodeState } from '../health/duties';
import { partsOf, runsOn } from '../health/service-findings';
import { promotionUnit, servicesTarget } from '../health/systemd-names';
import { say } from '../program/write-line';
import { ClusterError, survey } from '../status/survey';
import { managerOf, type Move } from './choose-nodes';
import { type NodeShell } from './node-shell';

/** Seconds for a manager to stop and start the services. */
const PATIENCE = 300;
/** Seconds for the state to follow once all commands have ended. */
const SETTLING = 20;

/** What does not run on that node yet; empty if all does. */
export function lacking(answers: ClusterAnswers, node: string): string[] {
  const state = primariesOf(answers).find(({ host }) => host === node);
  const wanted = wantedBy(answers);
  if (state === undefined) return [`${node} is not Primary`];
  return (wanted === undefined ? [] : partsOf(wanted)).flatMap((part) =>
    runsOn(state, part) ? [] : `${part.name} is down`,
  );
}

/** `oust` is called for each other node that is found Primary meanwhile. */
async function arrival(
  shell: NodeShell,
  { answers, to }: Move,
  seconds: number,
  oust?: (node: string) => Promise<void>,
): Promise<void> {
  for (const deadline = Date.now() + seconds * 1000; ; await pause(1000)) {
    const found = await survey(shell.lab, [answers.name]);
    const left = found.flatMap((now) => lacking(now, to));
    if (left.length === 0) return;
    if (Date.now() > deadline)
      throw new ClusterError(`${left.join(', ')}. 'udrbd status ${answers.name}' says more.`);
    for (const { host } of found.flatMap(primariesOf)) if (host !== to) await oust?.(host);
  }
}

/** The id of the resource's clone. Throws if Pacemaker would not act on it. */
export function cloneIn(xml: string, resource: string): string {
  const cib = parseCib(xml);
  const primitive = drbdPrimitive(cib, resource);
  const clone = below(configurationOf(cib), 'clone', 'master').find(({ children }) =>
    children.some((one) => one === primitive),
  );
  if (primitive === undefined || clone === undefined)
    throw new ClusterError(`Pacemaker has no clone of ${resource}`);
  const hold = whyUnmanaged(cib, [clone, primitive]);
  if (hold !== undefined) throw new ClusterError(`${hold.reason}. First run: ${hold.command}`);
  return idOf(clone);
}

/** `undo` runs whatever happens, also on Ctrl-C: what is left of a move would prevent a fail-over. */
async function thenUndo(work: () => Promise<void>, undo: () => Promise<void>): Promise<void> {
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  const { promise, reject } = Promise.withResolvers<never>();
  const interrupt = (): void => reject(new ClusterError('interrupted'));
  for (const signal of signals) process.on(signal, interrupt);
  try {
    await Promise.race([work(), promise]);
  } finally {
    await undo();
    for (const signal of signals) process.off(signal, interrupt);
  }
}

/** Throws if Pacemaker would not, or must not, move it there. */
export async function cloneFor(shell: NodeShell, { answers, to }: Move): Promise<string> {
  const xml = await shell.ask(to, 'cibadmin', '--query');
  const clone = cloneIn(xml, answers.name);
  const ban = whyBanned(xml, clone, to);
  if (ban !== undefined) throw new ClusterError(ban);
  return clone;
}

async function byPacemaker(shell: NodeShell, move: Move): Promise<void> {
  const { to } = move;
  const clone = await cloneFor(shell, move);
  const about = [`--resource=${clone}`, `--node=${to}`];
  await thenUndo(
    async () => {
      // With a lifetime, in case this process is killed.
      await shell.run(to, 'crm_resource', '--move', '--promoted', ...about, `--lifetime=PT${2 * PATIENCE}S`);
      await shell.run(to, 'crm_resource', '--wait', `--timeout=${PATIENCE}s`);
      await arrival(shell, move, SETTLING);
    },
    () => shell.run(to, 'crm_resource', '--clear', ...about),
  );
}

/** Every drbd-reactor races for a resource without a Primary, so only that of the chosen node may start it. */
async function byReactor(shell: NodeShell, move: Move): Promise<void> {
  const { answers, to } = move;
  const target = servicesTarget(answers.name);
  const isMasked = ({ duties }: NodeState): boolean =>
    duties?.units?.[target]?.enabled.startsWith('masked') === true;
  const rivals = answers.hosts.filter((state) => state.host !== to && wantsDisk(state) && !isMasked(state));
  const oust = async (node: string): Promise<void> => {
    await shell.run(node, 'systemctl', 'stop', target, promotionUnit(answers.name));
    // systemd demotes only if the unit had started completely.
    await shell.run(node, 'drbdadm', 'secondary', answers.name);
  };
  await thenUndo(
    async () => {
      for (const { host } of rivals) await shell.run(host, 'systemctl', 'mask', '--runtime', target);
      // A mask does not end a start that is under way, so a rival can still win once.
      await arrival(shell, move, PATIENCE, oust);
    },
    async () => {
      for (const { host } of rivals) await shell.run(host, 'systemctl', 'unmask', '--runtime', target);
    },
  );
}

async function useOn(shell: NodeShell, answers: ClusterAnswers, state: NodeState): Promise<void> {
  const { mount, mountOptions = '' } = wantedBy(answers) ?? {};
  const device = state.facts?.volumes[0]?.blockDevice?.node;
  // A mount promotes by itself, and its end then demotes.
  if (mount === undefined || state.resource?.options['auto-promote'] !== true)
    await shell.run(state.host, 'drbdadm', 'primary', answers.name);
  if (mount === undefined) return;
  if (device === undefined) throw new ClusterError(`${state.host} has no block device for ${answers.name}`);
  try {
    await shell.run(state.host, 'mount', '-o', mountOptions, device, mount);
  } catch (error) {
    const printed = await shell.ask(state.host, ...printMarkCommand(device)).catch(() => undefined);
    throw showsMark(printed) ? new ClusterError(restoreToRepeat(answers.name)) : error;
  }
}

export function refuseForeignMount(answers: ClusterAnswers, from: NodeState): void {
  const foreign = from.duties?.mounts.find(({ point }) => point !== wantedBy(answers)?.mount);
  if (foreign !== undefined)
    throw new ClusterError(
      `it is mounted on ${foreign.point} of ${from.host}, which its file does not name. Unmount that first.`,
    );
}

async function byHand(shell: NodeShell, move: Move): Promise<void> {
  const { answers, to } = move;
  const [from] = primariesOf(answers);
  const target = answers.hosts.find(({ host }) => host === to);
  if (target === undefined) return;
  if (from === undefined || from === target) return useOn(shell, answers, target);
  const mounts = from.duties?.mounts.map(({ point }) => point) ?? [];
  refuseForeignMount(answers, from);
  let isDemoted = false;
  for (const point of mounts) await shell.run(from.host, 'umount', point);
  try {
    await shell.run(from.host, 'drbdadm', 'secondary', answers.name);
    isDemoted = true;
    await useOn(shell, answers, target);
  } catch (error) {
    // They are named before the mount is back, which would hide its copies in containers.
    const holders = await holdersOn(shell, from.host, answers.name);
    await shell.run(to, 'drbdadm', 'secondary', answers.name).catch(() => undefined);
    // Only what was done is undone: `drbdadm primary` would keep a node Primary that an open has promoted.
    if (mounts.length > 0) await useOn(shell, answers, from);
    else if (isDemoted) await shell.run(from.host, 'drbdadm', 'primary', answers.name);
    throw error instanceof ClusterError
      ? new ClusterError(`${error.message}${holders}\nIt is back on ${from.host}.`)
      : error;
  }
}

export async function holdersOn(shell: NodeShell, node: string, resource: string): Promise<string> {
  const said = await shell.ask(node, 'udrbd', 'holders', resource).catch(() => '');
  return printable(
    said
      .split('\n')
      .filter(Boolean)
      .map((line) => `\nOn ${node}, ${line}`)
      .join(''),
  );
}

export async function moveResource(shell: NodeShell, move: Move): Promise<void> {
  const { answers, to } = move;
  const manager = managerOf(answers);
  try {
    if (manager === 'pacemaker') await byPacemaker(shell, move);
    else if (manager === 'reactor') await byReactor(shell, move);
    else await byHand(shell, move).then(() => arrival(shell, move, SETTLING));
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    const from = primariesOf(answers)[0]?.host;
    const holders =
      from === undefined || error.message.includes(`\nOn ${from}, `)
        ? ''
        : await holdersOn(shell, from, answers.name);
    throw new ClusterError(`${answers.name} has not moved to ${to}: ${error.message}${holders}`);
  }
  say(1, printable(`${answers.name} runs on ${to}.`));
}
