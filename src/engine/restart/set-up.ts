/** Sets a resource up again from its record, by the requests that `drbdadm up` would send. */
import { errorCodeText, isSuccess, stateCodeText } from '../../contract/codes';
import { type ControlReply, type ControlRequest } from '../../contract/requests';
import { type ConnectionSnapshot, type ResourceSnapshot } from '../../contract/snapshot';
import { DiskState, ConnectionState } from '../../contract/states';
import { type Answer } from '../admin/answer';
import { attach } from '../admin/attach';
import { handleRequest } from '../admin/handle-request';
import { type FormerBitmap } from '../bitmap/shared-bitmap';
import { type Host } from '../host';

export interface Step {
  readonly name: string;
  run(answer: Answer): void;
}

export function refusalText({ code, infoTexts }: ControlReply): string | undefined {
  if (isSuccess(code)) return undefined;
  return [errorCodeText(code) ?? stateCodeText(code) ?? `error ${code}`, ...infoTexts]
    .join('; ')
    .replaceAll('\n', ' ');
}

/** Runs the steps in order, continuing after a refusal. No step has a timeout: an abandoned one would keep running unobserved. */
export function runSteps(host: Host, steps: readonly Step[], done: (refusals: string[]) => void): void {
  const refusals: string[] = [];
  const runFrom = (index: number): void => {
    const step = steps[index];
    if (step === undefined) return done(refusals);
    step.run((reply) => {
      const refusal = refusalText(reply);
      if (refusal !== undefined) refusals.push(`${step.name}: ${refusal}`);
      host.ports.scheduler.soon({ run: () => runFrom(index + 1) });
    });
  };
  runFrom(0);
}

export const requestStep = (host: Host, request: ControlRequest): Step => ({
  name: request.command,
  run: (answer) => handleRequest(host, request, answer),
});

function peerRequests(resource: string, connection: ConnectionSnapshot): ControlRequest[] {
  const { peerNodeId, name, options, paths, peerDevices } = connection;
  const peer = { resource, peerNodeId };
  return [
    { command: 'new-peer', ...peer, options: { ...options, _name: name } },
    ...paths.map(({ local, remote }) => ({ command: 'new-path', ...peer, local, remote }) as const),
    ...peerDevices.flatMap(({ volume, options: given, info }): ControlRequest[] => [
      { command: 'peer-device-options', ...peer, volume, options: given, setDefaults: false },
      ...(info.resyncSuspUser ? [{ command: 'pause-sync', ...peer, volume } as const] : []),
    ]),
  ];
}

/** The objects of all resources are created before any disk is attached: `resync-after` names a minor of another resource. */
export const objectSteps = (host: Host, snapshot: ResourceSnapshot): Step[] =>
  objectRequests(snapshot).map((request) => requestStep(host, request));

/** They create the resource with its volumes, peers and paths. */
export function objectRequests(snapshot: ResourceSnapshot): ControlRequest[] {
  const { name: resource, nodeId, options, devices, connections } = snapshot;
  return [
    { command: 'new-resource', resource, nodeId, options },
    ...devices.map(
      ({ minor, volume, options: given }) =>
        ({ command: 'new-minor', resource, minor, volume, options: given }) as const,
    ),
    ...connections.flatMap((connection) => peerRequests(resource, connection)),
  ];
}

export function diskSteps(
  host: Host,
  { devices, info }: ResourceSnapshot,
  bitmaps: ReadonlyMap<number, FormerBitmap>,
): Step[] {
  return devices.flatMap(({ minor, disk, info: { disk: state } }) => {
    const steps: Step[] = [];
    const device = host.minors.get(minor);
    // A disk that was just detached is still listed until it is closed.
    const wasAttached = disk !== undefined && state !== DiskState.Diskless;
    if (wasAttached && device !== undefined && device.backing === undefined) {
      const recovery = { former: bitmaps.get(minor) };
      const request = { command: 'attach', minor, ...disk, recovery } as const;
      steps.push({ name: 'attach', run: (answer) => attach(device, request, answer) });
    }
    if (info.suspUser) steps.push(requestStep(host, { command: 'suspend-io', minor }));
    return steps;
  });
}

/** Connects the peers that were connected or connecting in the snapshot, and are not now. */
export function connectSteps(host: Host, { name: resource, connections }: ResourceSnapshot): Step[] {
  const isWanted = (state: ConnectionState = ConnectionState.StandAlone): boolean =>
    state > ConnectionState.Disconnecting;
  const now = host.resources.get(resource);
  return connections
    .filter(
      ({ info, peerNodeId }) =>
        isWanted(info.connection) && !isWanted(now?.connectionTo(peerNodeId)?.now.cstate),
    )
    .map(({ peerNodeId }) =>
      requestStep(host, { command: 'connect', resource, peerNodeId, tentative: false, discardMyData: false }),
    );
}
