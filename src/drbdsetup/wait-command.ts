// wait-connect-* and wait-sync-*: until peers are visible or in sync, or time is up (drbdsetup.md 9).
import { setTimeout as pause } from 'node:timers/promises';
import { type ControlError } from '../program/control-error';
import { ErrorCode, errorCodeText } from '../contract/codes';
import { type ControlEvent } from '../contract/events';
import { ConnectionState, connectionStateName, ReplicationState, TimeoutType } from '../contract/states';
import { type ResourceSnapshot } from '../contract/snapshot';
import { askEngine } from './ask-engine';
import { ownConnections } from './connections';
import { plainNumber } from './context-arguments';
import { type Command, type Invocation } from './invocation';
import { CommandExit, type ControlConnection } from './io';
import { syncState } from './sync-watch';

const MAX_TIMEOUT = 300_000;
/** What was waited for has not happened. The real tool has this code for its timeouts only. */
const NOT_REACHED = 5;
const UNKNOWN = 10;
/** Milliseconds. A resync begins a moment after its cause, such as an attach. */
const STUCK_PATIENCE = 3000;
const LONGEST_PAUSE = 250;
const PROGRESS_IN_PIPE = 10_000;
const PROGRESS_ON_TERMINAL = 1000;

interface Timeouts {
  readonly wfc: number;
  readonly degraded: number;
  readonly outdated: number;
  /** Go on waiting after a split brain. */
  readonly waitAfterSplitBrain: boolean;
}

/** Seconds, 0 for ever; throws CommandExit. */
function readTimeout(invocation: Invocation, name: string): number {
  const given = invocation.options.plain.findLast((option) => option.name === name);
  if (given === undefined) return 0;
  const seconds = plainNumber(given.value ?? '');
  if (seconds >= 0 && seconds <= MAX_TIMEOUT) return seconds;
  const variable = name.replaceAll('-', '_');
  throw new CommandExit(20, `${variable} => ${seconds} out of range [0..${MAX_TIMEOUT}]\n`);
}

function readTimeouts(invocation: Invocation): Timeouts {
  const afterSplitBrain = invocation.options.plain.findLast((option) => option.name === 'wait-after-sb');
  return {
    wfc: readTimeout(invocation, 'wfc-timeout'),
    degraded: readTimeout(invocation, 'degr-wfc-timeout'),
    outdated: readTimeout(invocation, 'outdated-wfc-timeout'),
    waitAfterSplitBrain: afterSplitBrain !== undefined && (afterSplitBrain.value ?? 'yes') === 'yes',
  };
}

const shorter = (one: string, other: string, seconds: number): string =>
  `${one} has to be shorter than ${other}\n${one} implicitly set to ${other} (${seconds}s)\n`;

/** Makes the three fit together, as the real tool does (also where it sets the third to the first). */
function harmonised(given: Timeouts, warn: (text: string) => void): Timeouts {
  let { degraded, outdated } = given;
  const { wfc } = given;
  if (wfc > 0 && (wfc < degraded || degraded === 0)) {
    degraded = wfc;
    warn(shorter('degr-wfc-timeout', 'wfc-timeout', wfc));
  }
  if (degraded > 0 && (degraded < outdated || outdated === 0)) {
    outdated = wfc;
    warn(shorter('outdated-wfc-timeout', 'degr-wfc-timeout', degraded));
  }
  return { ...given, degraded, outdated };
}

interface Waited {
  readonly connectionName: string;
  readonly peerNodeId: number;
  readonly volume: number;
  /** When to give up, in milliseconds since the epoch; undefined: never. */
  readonly deadline: number | undefined;
  done: boolean;
}

/** The peer devices of the resource and how long to wait for each. */
async function choose(
  invocation: Invocation,
  connection: ControlConnection,
  resource: ResourceSnapshot,
): Promise<{ readonly peers: readonly Waited[]; readonly timeouts: Timeouts }> {
  let timeouts = readTimeouts(invocation);
  const start = performance.now();
  const peers: Waited[] = [];
  for (const { peerNodeId, name, peerDevices } of resource.connections) {
    for (const { volume, info } of peerDevices) {
      const reply = await askEngine(connection, {
        command: 'get-timeout-type',
        resource: resource.name,
        peerNodeId,
        volume,
      });
      if (reply.code !== ErrorCode.NoError) {
        const why = reply.code === ErrorCode.MinorInvalid ? 'minor not available' : errorCodeText(reply.code);
        throw new CommandExit(20, `error determining which timeout to use: ${why ?? reply.code}\n`);
      }
      timeouts = harmonised(timeouts, (text) => invocation.io.stderr(text));
      const seconds = timeoutOf(timeouts, reply.timeoutType ?? TimeoutType.Default);
      const deadline = seconds === 0 ? undefined : start + seconds * 1000;
      const done = isVisible(info.replication);
      peers.push({ connectionName: name, peerNodeId, volume, deadline, done });
    }
  }
  return { peers, timeouts };
}

function timeoutOf(timeouts: Timeouts, type: number): number {
  switch (type) {
    case TimeoutType.Degraded:
      return timeouts.degraded;
    case TimeoutType.PeerOutdated:
      return timeouts.outdated;
    default:
      return timeouts.wfc;
  }
}

/** Whether the command is about this peer device. */
function concerns({ definition, context }: Invocation, peer: Waited): boolean {
  const ofVolume = definition.name.endsWith('-volume');
  if (ofVolume && peer.volume !== context.volume) return false;
  return definition.name.endsWith('-resource') || peer.peerNodeId === context.peerNodeId;
}

const isVisible = (replication: number): boolean => replication >= ReplicationState.Established;

function giveUp({ io, context }: Invocation, reason: string): number {
  io.stderr(
    `${context.resource}: waiting has ended: ${reason}. 'drbdadm why ${context.resource}' shows what to do.\n`,
  );
  return NOT_REACHED;
}

type Outcome = 'go-on' | 'stand-alone';

/** What an event means for those that are waited for. */
function judge(
  invocation: Invocation,
  peers: readonly Waited[],
  timeouts: Timeouts,
  event: ControlEvent,
): Outcome {
  if (event.resource !== invocation.context.resource) return 'go-on';
  if (event.kind === 'connection' && (event.action === 'exists' || event.action === 'change')) {
    const known = peers.some((peer) => peer.peerNodeId === event.peerNodeId);
    if (!known || event.info.connection >= ConnectionState.Unconnected) return 'go-on';
    if (!timeouts.waitAfterSplitBrain) return 'stand-alone';
    invocation.io.stderr(
      `\ndrbd ${event.resource} connection to peer-id ${event.peerNodeId} ('${event.connectionName}') is ` +
        `${connectionStateName(event.info.connection)}, ` +
        "but I'm configured to wait anways (--wait-after-sb)\n",
    );
  } else if (event.kind === 'peer-device' && event.action !== 'destroy') {
    for (const peer of peers) {
      if (peer.peerNodeId === event.peerNodeId && peer.volume === event.volume) {
        peer.done = isVisible(event.info.replication);
      }
    }
  }
  return 'go-on';
}

function listen(
  invocation: Invocation,
  connection: ControlConnection,
  peers: readonly Waited[],
  timeouts: Timeouts,
): Promise<number> {
  return new Promise((resolve) => {
    let timer: NodeJS.Timeout | undefined;
    let dumped = false;
    const finish = (status: number): void => {
      clearTimeout(timer);
      connection.close();
      resolve(status);
    };
    const check = (): void => {
      if (!dumped) return;
      const now = performance.now();
      const isOver = ({ deadline }: Waited): boolean => deadline !== undefined && deadline <= now;
      const open = peers.filter((peer) => !peer.done);
      if (open.length === 0) return finish(0);
      if (open.every(isOver)) return finish(NOT_REACHED);
      clearTimeout(timer);
      const next = Math.min(...open.filter((peer) => !isOver(peer)).map((peer) => peer.deadline ?? Infinity));
      // setTimeout counts with 31 bits; for ever is looked at again after an hour.
      timer = setTimeout(check, Math.min(Math.max(next - now, 1), 3_600_000));
    };
    const reader = {
      onEvent: (event: ControlEvent): void => {
        if (judge(invocation, peers, timeouts, event) === 'stand-alone')
          finish(giveUp(invocation, 'a connection is StandAlone'));
        else if (!event.continues) check();
      },
      onDumpEnd: (): void => {
        dumped = true;
        check();
      },
      onOverrun: (): void => connection.events(true, reader),
      onClosed: (error: ControlError): void => {
        const { objectName } = invocation.context;
        invocation.io.stderr(
          `${objectName}: ${error.kind === 'closed' ? 'module unloaded' : error.message}\n`,
        );
        finish(error.kind === 'closed' ? 121 : 5);
      },
    };
    // Events begin with the state of all resources, which `wait-connect all` would read once for each.
    if (peers.every(({ done }) => done)) finish(0);
    else connection.events(true, reader);
  });
}

/** Tells of a long wait on standard error: in one line on a terminal, else now and then. */
function progressTeller({ io, context }: Invocation): (text: string | undefined) => void {
  const columns = io.terminalColumns;
  let told = performance.now();
  let shown = '';
  return (text) => {
    if (text === undefined) return io.stderr(columns === undefined || shown === '' ? '' : '\r\u001b[K');
    if (
      text === shown ||
      performance.now() - told < (columns === undefined ? PROGRESS_IN_PIPE : PROGRESS_ON_TERMINAL)
    )
      return;
    [told, shown] = [performance.now(), text];
    const line = `${context.resource}: ${text}`;
    io.stderr(columns === undefined ? `${line}\n` : `\r${line.slice(0, columns - 1)}\u001b[K`);
  };
}

/** Undefined once the disks are UpToDate; else why they will not be. Progress has no events, so this polls. */
async function untilInSync(
  invocation: Invocation,
  connection: ControlConnection,
  peers: readonly Waited[],
  { waitAfterSplitBrain }: Timeouts,
): Promise<string | undefined> {
  const tell = progressTeller(invocation);
  try {
    for (let wait = 1, moved = performance.now(); ; wait = Math.min(2 * wait, LONGEST_PAUSE)) {
      const [resource] = await connection.dump(invocation.context.resource);
      const open = peers
        .map(({ peerNodeId, volume, deadline = Infinity }) => ({
          ...syncState(resource, peerNodeId, volume),
          deadline,
        }))
        .filter(({ kind }) => kind !== 'done');
      if (open.length === 0) return undefined;
      const [now, text] = [performance.now(), [...new Set(open.map((one) => one.text))].join('; ')];
      if (open.some(({ kind }) => kind !== 'stuck')) moved = now;
      const isAlone = !waitAfterSplitBrain && open.some(({ kind }) => kind === 'stand-alone');
      if (isAlone || now - moved > STUCK_PATIENCE || open.every(({ deadline }) => deadline <= now))
        return text;
      tell(text);
      await pause(wait);
    }
  } finally {
    tell(undefined);
    connection.close();
  }
}

const failure = (code: number): string => `(${code}) ${errorCodeText(code)}`;

/** The real tool takes a wait for what does not exist for done, and whoever waits goes on as if it were in sync. */
function unknownObject({ definition, context }: Invocation, resource?: ResourceSnapshot): string | undefined {
  if (resource === undefined) return failure(ErrorCode.ResourceNotKnown);
  if (definition.name.endsWith('-resource')) return undefined;
  const invalid = (what: string): string =>
    `${failure(ErrorCode.InvalidRequest)}\n${what}: 'drbdsetup status ${resource.name} --verbose' shows those that it has`;
  const peer = resource.connections.find(({ peerNodeId }) => peerNodeId === context.peerNodeId);
  if (peer === undefined) return invalid(`${resource.name} has no peer with node-id ${context.peerNodeId}`);
  return definition.name.endsWith('-volume') &&
    !peer.peerDevices.some(({ volume }) => volume === context.volume)
    ? invalid(`${resource.name} has no volume ${context.volume}`)
    : undefined;
}

export const wait: Command = async (invocation) => {
  const { io, context, rest } = invocation;
  readTimeouts(invocation);
  if (rest.length > 0) throw new CommandExit(20, 'Excess arguments:\n');
  const connections = io.connections ?? ownConnections(io.env);
  const connection = await connections.connect(false);
  const [resource] = connection === undefined ? [] : await connection.dump(context.resource);
  const unknown = unknownObject(invocation, resource);
  if (connection === undefined || resource === undefined || unknown !== undefined) {
    connection?.close();
    throw new CommandExit(UNKNOWN, `${context.objectName}: Failure: ${unknown}\n`);
  }
  const { peers, timeouts } = await choose(invocation, connection, resource);
  const waited = peers.filter((peer) => concerns(invocation, peer));
  if (invocation.definition.name.startsWith('wait-connect'))
    return listen(invocation, connection, waited, timeouts);
  const reason = await untilInSync(invocation, connection, waited, timeouts);
  return reason === undefined ? 0 : giveUp(invocation, reason);
};
