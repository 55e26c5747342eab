/** What a lab looks like now: hosts, what DRBD says there, links, and the failures that are in force. */
import path from 'node:path';
import { type DiskFailure, type LinkFailure, readFailures } from '../daemon/lab-failures/failure-files';
import { askDaemon } from './in-this-process';
import { daemonOf, type HostState, hostState } from './daemons';
import { type Lab, LabError } from './lab';
import { disksOf, type LabHost } from './lab-host';
import { between, failureOf } from './links';
import { durationText, rateText } from './quantities';

/** One resource as `drbdsetup status --json --statistics` shows it. */
export type Json = string | number | boolean | null | readonly Json[] | { readonly [name: string]: Json };

export interface HostStatus {
  readonly name: string;
  readonly address: string;
  readonly state: HostState;
  readonly pid?: number;
  readonly disks: readonly ({ readonly file: string } & DiskFailure)[];
  readonly resources: readonly Json[];
}
export interface LinkStatus extends LinkFailure {
  readonly from: string;
  readonly to: string;
  readonly link: 'open' | 'cut' | 'slow';
}
export interface LabStatus {
  readonly directory: string;
  readonly configuration: string;
  readonly hosts: readonly HostStatus[];
  readonly links: readonly LinkStatus[];
}

async function resourcesOf(lab: Lab, host: LabHost): Promise<readonly Json[]> {
  const { exitCode, stdout } = await askDaemon(lab, host, 'status', '--json', '--statistics');
  // The host has gone down in this moment.
  if (exitCode !== 0) return [];
  const resources = JSON.parse(stdout) as Json;
  if (!Array.isArray(resources))
    throw new LabError(`${host.name}: drbdsetup status --json did not print a list of resources`);
  return resources as readonly Json[];
}

async function hostStatus(lab: Lab, host: LabHost): Promise<HostStatus> {
  const { name, address, runDirectory } = host;
  const state = hostState(host);
  const pid = daemonOf(host);
  const failures = readFailures(runDirectory).disks;
  return {
    name,
    address,
    state,
    ...(pid !== undefined && { pid }),
    disks: disksOf(host).map((file) => ({ file, ...failures.get(path.basename(file)) })),
    resources: state === 'up' ? await resourcesOf(lab, host) : [],
  };
}

export async function labStatus(lab: Lab): Promise<LabStatus> {
  const { hosts, directory, configFile } = lab;
  const pairs = hosts.flatMap((from) => between([from], hosts, true));
  return {
    directory,
    configuration: configFile,
    hosts: await Promise.all(hosts.map((host) => hostStatus(lab, host))),
    links: pairs.map(({ from, to }) => {
      const failure = failureOf({ from, to });
      const link = failure.cut === true ? 'cut' : Object.keys(failure).length > 0 ? 'slow' : 'open';
      return { from: from.name, to: to.name, link, ...failure };
    }),
  };
}

export function linkText({ from, to, link, delay, jitter, rate, loss }: LinkStatus): string {
  const words = [
    link,
    delay !== undefined && `delay ${durationText(delay)}`,
    jitter !== undefined && `jitter ${durationText(jitter)}`,
    rate !== undefined && `rate ${rateText(rate)}`,
    loss !== undefined && `loss ${Number((loss * 100).toFixed(3))}%`,
  ];
  return `${from} -> ${to}: ${words.filter(Boolean).join(', ')}`;
}
export function diskText({ file, reads, writes, flushes, delay }: HostStatus['disks'][number]): string {
  const words = [
    reads && 'reads fail',
    writes && (writes === 'full' ? 'full' : 'writes fail'),
    flushes && 'lies about flushes',
    delay !== undefined && `slow, ${durationText(delay)} each`,
  ].filter(Boolean);
  return words.length === 0 ? '' : `${path.basename(file)}: ${words.join(', ')}`;
}
