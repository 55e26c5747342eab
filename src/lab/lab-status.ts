/** What a lab looks like now: hosts, what DRBD says there, links, and the failures that are in force. */
import path from 'node:path';
import { type ResourceSnapshot } from '../contract/snapshot';
import {
  type DiskFailure,
  failureOfDisk,
  type LinkFailure,
  readFailures,
} from '../daemon/lab-failures/failure-files';
import { backingDeviceWord, blockedWords } from '../drbdsetup/state-words';
import { renderStatusJson } from '../drbdsetup/status-json';
import { resourcesOn } from './in-this-process';
import { daemonOf, type HostState, hostState } from './daemons';
import { type HostDisk, hostDisks } from './host-disks';
import { type Lab } from './lab';
import { type LabHost } from './lab-host';
import { between, failureOf } from './links';
import { durationText, rateText } from './quantities';

/** One resource as `drbdsetup status --json --statistics` shows it. */
export type Json = string | number | boolean | null | readonly Json[] | { readonly [name: string]: Json };

export interface HostStatus {
  readonly name: string;
  readonly address: string;
  readonly state: HostState;
  readonly pid?: number;
  readonly disks: readonly (HostDisk & DiskFailure)[];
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

/** With the two fields that only the text of `drbdsetup status` has. */
function resourceJson(resource: ResourceSnapshot): Json {
  const text = renderStatusJson([resource], { dialect: 'current', paths: true });
  const [json] = JSON.parse(text) as [{ readonly devices: readonly Record<string, Json>[] }];
  const devices = resource.devices.map(({ info, statistics }, index) => ({
    ...json.devices[index],
    backing_dev: backingDeviceWord(info.backingDevice),
    blocked: statistics === undefined ? 'no' : blockedWords(statistics),
  }));
  return { ...json, devices };
}

async function hostStatus(lab: Lab, host: LabHost): Promise<HostStatus> {
  const { name, address, runDirectory } = host;
  const state = hostState(host);
  const pid = daemonOf(host);
  const failures = readFailures(runDirectory).disks;
  const resources = (await resourcesOn(lab, host)) ?? [];
  return {
    name,
    address,
    state,
    ...(pid !== undefined && { pid }),
    disks: hostDisks(host, resources).map((disk) => ({ ...disk, ...failureOfDisk(failures, disk.file) })),
    resources: resources.map(resourceJson),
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
export function diskText({
  file,
  reads,
  writes,
  flushes,
  delay,
  hangs,
}: HostStatus['disks'][number]): string {
  const words = [
    reads && 'reads fail',
    writes && (writes === 'full' ? 'full' : 'writes fail'),
    hangs && 'hangs',
    flushes && 'lies about flushes',
    delay !== undefined && `slow, ${durationText(delay)} each`,
  ].filter(Boolean);
  return words.length === 0 ? '' : `${path.basename(file)}: ${words.join(', ')}`;
}
