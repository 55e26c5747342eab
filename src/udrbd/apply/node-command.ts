/** `udrbd node`: one step of `apply` or `remove` on this machine (node-messages.ts). */
import fs from 'node:fs';
import path from 'node:path';
import { text as wholeText } from 'node:stream/consumers';
import { Command } from 'commander';
import { sameHost } from '../../config/host-names';
import { ControlError } from '../../control/channel/control-error';
import { lockNow } from '../../control/channel/file-lock';
import { ensureRunDirectory, runDirectoryPath } from '../../control/channel/run-directory';
import { say } from '../../lab/say';
import { goOn, stillUp, whatIsLeft } from '../join/finish';
import { beginUse, isUsable, PATIENCE } from '../join/first-use';
import { type Joining, joiningFrom } from '../join/joining';
import { awaitJoined, awaitPacemaker } from '../join/pacemaker';
import { putFile } from '../join/put-file';
import { pause } from '../join/resource-state';
import { planSetUp } from '../join/set-up';
import { clusterOfText, thisNodeName } from '../read-cluster';
import { leave, release, removeHere, surveyRemoval, unmanage } from '../remove/remove-here';
import { SetupError } from '../setup-error';
import { awaitPeers } from './await-peers';
import { growDisk, growFileSystem, resize } from './grow';
import { FORMAT, type NodeAnswer, type NodeRequest, type NodeStep, type Survey } from './node-messages';
import { survey } from './survey';

/** A step goes on when its ssh is cut: the next `apply` waits for it. The lock ends with this process. */
async function waitForEarlierStep(): Promise<void> {
  const directory = runDirectoryPath(process.env);
  ensureRunDirectory(directory);
  const lock = fs.openSync(path.join(directory, 'apply.lock'), 'w', 0o600);
  for (const deadline = Date.now() + PATIENCE; lockNow(lock) === 'held'; await pause(200))
    if (Date.now() > deadline)
      throw new SetupError("another 'udrbd apply' or 'udrbd remove' is at work here");
}

async function setUp(joining: Joining): Promise<void> {
  const { state, carryOut } = await planSetUp(joining);
  carryOut();
  // Pacemaker has to know of a new node before it meets it, or it takes the resource down there.
  const isManaging = joining.me === joining.leader && joining.cluster.manager === 'pacemaker';
  if (isManaging && state !== undefined && isUsable(state)) await beginUse(joining, PATIENCE);
}

async function finish(joining: Joining, members: readonly string[]): Promise<void> {
  const { name, manager } = joining.cluster;
  const before = await stillUp(name);
  const isLeft = await goOn(joining, before, !before.hasGoodData);
  if (manager === 'pacemaker' && !isLeft) {
    // Pacemaker may restart the resource on a node that it meets for the first time. The next change needs that node's vote.
    await awaitJoined(members);
    awaitPacemaker();
    await awaitPeers(joining, members);
  }
  say(1, whatIsLeft(joining, await stillUp(name), [], isLeft));
}

function trust({ cluster: { tls }, companions }: Joining): void {
  const authority = companions('.ca.pem');
  if (tls !== undefined && authority !== undefined) putFile(tls.authority, authority);
}

async function carryOut(request: NodeRequest): Promise<Survey | void> {
  const { format, node, step, text, companions = {}, peers = [], deleteData = false } = request;
  if (format !== FORMAT) throw new SetupError('all nodes need the same release of udrbd');
  if (!sameHost(node, thisNodeName()))
    throw new SetupError(`the machine that answers is called ${thisNodeName()} ('uname -n')`);
  if (step !== 'await-peers') await waitForEarlierStep();
  const file = clusterOfText(text, 'the file');
  const { cluster } = file;
  const source = { ...file, file: `${cluster.name}.res`, companions: (suffix: string) => companions[suffix] };
  const joining = (): Joining => joiningFrom(source, request.dataOn, request.leader);
  const steps: Record<NodeStep, () => Promise<Survey | void> | void> = {
    survey: () => survey(joining()),
    trust: () => trust(joining()),
    'set-up': () => setUp(joining()),
    'await-peers': () => awaitPeers(joining(), peers),
    'begin-use': () => finish(joining(), peers),
    'grow-disk': () => growDisk(joining(), request.bytes ?? 0),
    resize: () => resize(joining()),
    'grow-file-system': () => growFileSystem(joining()),
    'survey-removal': () => surveyRemoval(cluster, deleteData),
    leave: () => leave(cluster),
    release: () => release(cluster),
    unmanage: () => unmanage(cluster),
    remove: () => removeHere(cluster, deleteData),
  };
  return steps[step]();
}

async function answer(): Promise<NodeAnswer> {
  // They say how to reach other nodes. Any UDRBD_ variable would keep this one from using systemd.
  for (const name of ['UDRBD_SSH', 'UDRBD_REMOTE_UDRBD', 'UDRBD_REMOTE_DRBDADM']) delete process.env[name];
  try {
    const found = await carryOut(JSON.parse(await wholeText(process.stdin)) as NodeRequest);
    return { format: FORMAT, ...(found !== undefined && { survey: found }) };
  } catch (error) {
    if (!(error instanceof SetupError || error instanceof ControlError)) throw error;
    return { format: FORMAT, error: error.message };
  }
}

export const nodeCommand = (): Command =>
  new Command('node').action(async () => say(1, JSON.stringify(await answer())));
