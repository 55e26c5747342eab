/** Hosts that come to a lab, or leave it for good. */
import { stopDaemons } from './daemons';
import fs from 'node:fs';
import { nextAddress } from './free-addresses';
import { askDaemon, drbdadm, startDaemons } from './in-this-process';
import { changeHosts, type Lab, LabError, planHost, writeOwnConfiguration } from './lab';
import { createHostFiles, disksOf, type LabHost } from './lab-host';
import { GROWS_TO } from './new-lab';
import { beginHost } from './ready-cluster';
import { hostState } from './daemons';

function mustBeGrown(lab: Lab): void {
  if (lab.shape === undefined)
    throw new LabError(
      'This lab uses your own configuration: edit that file, and create the lab again with --config.',
    );
}
const running = (lab: Lab): readonly LabHost[] => lab.hosts.filter((host) => hostState(host) === 'up');

async function adjust(lab: Lab): Promise<void> {
  // The resources of an empty lab are the business of the software under test.
  if (lab.shape?.resources === 0) return;
  for (const host of running(lab)) {
    const { exitCode, stderr } = await drbdadm(lab, host, 'adjust', 'all');
    if (exitCode !== 0)
      throw new LabError(`${host.name}: 'drbdadm adjust all' failed (${exitCode}):\n${stderr}`);
  }
}

export async function addHost(lab: Lab, name: string, isClient: boolean): Promise<void> {
  mustBeGrown(lab);
  if (!/^[A-Za-z][A-Za-z0-9-]{0,31}$/.test(name))
    throw new LabError(`'${name}' cannot be the name of a host.`);
  if (lab.hosts.some((host) => host.name === name)) throw new LabError(`The lab has a host ${name} already.`);
  if (lab.hosts.length >= GROWS_TO)
    throw new LabError(
      `A lab grows to ${GROWS_TO} hosts at most. 'udrbd lab up --hosts N' makes a larger one.`,
    );
  const address = await nextAddress(lab.hosts.map((host) => host.address));
  const used = lab.hosts.map((host, index) => host.nodeId ?? index);
  const nodeId = Array.from({ length: GROWS_TO }, (_, id) => id).find((id) => !used.includes(id));
  const plan = {
    directory: lab.directory,
    names: [name],
    clients: isClient ? [name] : [],
    size: lab.size ?? 0,
    ...(lab.shape && { shape: lab.shape }),
    blockDevices: lab.hosts.some((host) => host.deviceDirectory !== undefined),
  };
  const host = { ...planHost(plan, name, address), nodeId: nodeId ?? 0 };
  createHostFiles(host, plan.size, true);
  writeOwnConfiguration(host);
  const numbered = lab.hosts.map((one, index) => ({ ...one, nodeId: one.nodeId ?? index }));
  const grown = changeHosts(lab, [...numbered, host]);
  await adjust({ ...grown, hosts: lab.hosts });
  await startDaemons({ ...grown, hosts: [host] });
  await beginHost(grown, host, GROWS_TO - 1, drbdadm);
}

/** Who has left for good has no vote any more. */
async function forget(lab: Lab, nodeId: number): Promise<void> {
  const count = lab.shape?.resources ?? 0;
  const resources = Array.from({ length: count }, (_, number) => `r${number}`);
  for (const host of running(lab).filter((one) => disksOf(one).length > 0))
    for (const resource of resources) {
      const { exitCode, stderr } = await askDaemon(lab, host, 'forget-peer', resource, String(nodeId));
      if (exitCode !== 0)
        throw new LabError(`${host.name}: 'drbdsetup forget-peer ${resource} ${nodeId}' failed:\n${stderr}`);
    }
}

/** `adjust` leaves the proxy's connections to a host that is no longer configured. */
async function removeProxyConnections(lab: Lab, peer: LabHost): Promise<void> {
  const names = Array.from({ length: lab.shape?.resources ?? 0 }, (_, number) => `r${number}:${peer.name}`);
  for (const host of running(lab)) await drbdadm(lab, host, 'proxy-down', ...names);
}

export async function removeHost(lab: Lab, host: LabHost): Promise<void> {
  mustBeGrown(lab);
  const isEmpty = lab.shape?.resources === 0;
  if (lab.hosts.every((one) => one.name === host.name || (!isEmpty && disksOf(one).length === 0)))
    throw new LabError(
      `${host.name} ${isEmpty ? 'is the last host' : 'has the last disk'}, and cannot be removed: 'udrbd lab down' ends the lab.`,
    );
  await stopDaemons([host]);
  if (lab.shape?.proxy === true) await removeProxyConnections(lab, host);
  const numbered = lab.hosts.map((one, index) => ({ ...one, nodeId: one.nodeId ?? index }));
  const left = changeHosts(
    lab,
    numbered.filter(({ name }) => name !== host.name),
  );
  await adjust(left);
  await forget(left, numbered.find(({ name }) => name === host.name)?.nodeId ?? 0);
  fs.rmSync(host.directory, { recursive: true, force: true });
}
