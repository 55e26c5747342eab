/** `udrbd node`: one step of `apply` or `remove` on this machine (node-messages.ts). */
import { text as wholeText } from 'node:stream/consumers';
import { Command } from 'commander';
import { sameHost } from '../../config/host-names';
import { ControlError } from '../../program/control-error';
import { say } from '../../program/write-line';
import { goOn, stillUp, whatIsLeft } from '../join/finish';
import { beginUse, isUsable, PATIENCE } from '../join/first-use';
import { type Joining, joiningFrom } from '../join/joining';
import { lockChange, lockStep, renewChange } from '../join/node-locks';
import { awaitJoined, awaitPacemaker, installCorosyncKey, readCib, reloadCorosync } from '../join/pacemaker';
import { retryActions } from '../join/pacemaker-resources';
import { putFile } from '../join/put-file';
import { planSetUp } from '../join/set-up';
import { clusterOfText, thisNodeName } from '../read-cluster';
import { leave, release, removeHere, surveyRemoval, unmanage } from '../remove/remove-here';
import { SetupError } from '../../command/setup-error';
import { awaitPeers } from './await-peers';
import { keepLock } from './cluster-lock';
import { growDisk, growFileSystem, resize } from './grow';
import { look } from './look';
import { FORMAT, type NodeAnswer, type NodeRequest, type NodeStep, OTHER_VERSION } from './node-messages';
import { survey } from './survey';
import { connect, switchTls } from './switch-tls';

async function setUp(joining: Joining, mayDestroy: boolean): Promise<void> {
  const { state, disk, carryOut } = await planSetUp(joining);
  if (disk.steps.includes('wipe-data') && !mayDestroy)
    throw new SetupError(`${joining.me.disk} has got data since the plan was made`);
  carryOut();
  // Pacemaker has to know of a new node before it meets it, or it takes the resource down there.
  const isManaging = joining.me === joining.leader && joining.cluster.manager === 'pacemaker';
  if (isManaging && state !== undefined && isUsable(joining, state)) await beginUse(joining, PATIENCE);
}

async function finish(joining: Joining, members: readonly string[]): Promise<void> {
  const { name, manager } = joining.cluster;
  const before = await stillUp(name);
  const isLeft = await goOn(joining, before, !before.hasGoodData);
  if (manager === 'pacemaker' && !isLeft) {
    // Pacemaker may restart the resource on a node that it meets for the first time. The next change needs that node's vote.
    await awaitJoined(members);
    for (const action of retryActions(joining.cluster, members, readCib())) action.run();
    awaitPacemaker();
    await awaitPeers(joining, members);
  }
  say(1, whatIsLeft(joining, await stillUp(name), [], isLeft));
}

function trust({ cluster: { tls }, companions }: Joining): void {
  const authority = companions('.ca.pem');
  if (tls !== undefined && authority !== undefined) putFile(tls.authority, authority);
}

type Step = Exclude<NodeStep, 'hold-lock' | 'renew-lock'>;
type Found = Pick<NodeAnswer, 'look' | 'survey'>;

const CHANGES_NOTHING: readonly NodeStep[] = ['look', 'survey', 'survey-removal', 'await-peers', 'report'];

async function carryOut(request: NodeRequest, step: Step): Promise<Found | void> {
  const { text = '', companions = {}, peers = [], deleteData = false, corosync, hasCluster } = request;
  if (step !== 'await-peers' && step !== 'look') await lockStep();
  if (!CHANGES_NOTHING.includes(step)) renewChange(request.holder);
  const file = clusterOfText(text, 'the file');
  const { cluster } = file;
  const source = {
    ...file,
    corosync,
    hasCluster,
    hasSource: request.hasSource,
    taken: request.taken,
    file: `${cluster.name}.res`,
    companions: (suffix: string) => companions[suffix],
  };
  const joining = (): Joining => joiningFrom(source, request.dataOn, request.leader);
  const steps: Record<typeof step, () => Promise<Found | void> | Found | void> = {
    look: () => ({ look: look(cluster) }),
    survey: async () => ({ survey: await survey(joining()) }),
    trust: () => trust(joining()),
    'switch-tls': () => switchTls(joining(), peers),
    connect: () => connect(joining(), peers),
    'install-key': () => installCorosyncKey(cluster),
    'reload-key': reloadCorosync,
    'set-up': () => setUp(joining(), request.mayDestroy === true),
    'await-peers': () => awaitPeers(joining(), peers),
    'begin-use': () => finish(joining(), peers),
    report: async () => say(1, whatIsLeft(joining(), await stillUp(cluster.name), [], false)),
    'grow-disk': () => growDisk(joining(), request.bytes ?? 0),
    resize: () => resize(joining()),
    'grow-file-system': () => growFileSystem(joining()),
    'survey-removal': async () => ({ survey: await surveyRemoval(cluster, deleteData, request.isAlone) }),
    leave: () => leave(cluster),
    release: () => release(cluster),
    unmanage: () => unmanage(cluster),
    remove: () => removeHere(cluster, deleteData, request.isAlone),
  };
  return steps[step]();
}

async function serve(): Promise<void> {
  // They say how to reach other nodes. Any UDRBD_ variable would keep this one from using systemd.
  for (const name of ['UDRBD_SSH', 'UDRBD_REMOTE_UDRBD', 'UDRBD_REMOTE_DRBDADM']) delete process.env[name];
  const request = JSON.parse(await wholeText(process.stdin)) as NodeRequest;
  const { format, id, node, step, holder = '' } = request;
  const answer = (found: Omit<NodeAnswer, 'format'> | void): void =>
    say(1, JSON.stringify({ format: FORMAT, id, ...found }));
  try {
    if (format !== FORMAT) throw new SetupError(OTHER_VERSION);
    if (id !== undefined) say(1, id);
    if (!sameHost(node, thisNodeName()))
      throw new SetupError(`the machine that answers is called ${thisNodeName()} ('uname -n')`);
    if (step === 'renew-lock') return answer(renewChange(holder));
    if (step !== 'hold-lock') return answer(await carryOut(request, step));
    const lock = await lockChange(holder);
    answer();
    await keepLock(lock);
  } catch (error) {
    if (!(error instanceof SetupError || error instanceof ControlError)) throw error;
    answer({ error: error.message });
  }
}

export const nodeCommand = (): Command => new Command('node').action(serve);
