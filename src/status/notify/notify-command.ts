/** `udrbd notify`: one run of udrbd-notify.timer. */
import fs from 'node:fs';
import path from 'node:path';
import { Command } from 'commander';
import { sameHost } from '../../config/host-names';
import { lockNow } from '../../host-files/file-lock';
import { runDirectoryPath } from '../../host-files/run-directory';
import { writeWhole } from '../../host-files/write-whole';
import { printable } from '../../drbdadm/why/why-text';
import { type NotifyRecord } from '../../health/duties';
import { notesOf } from '../../health/read-duties';
import { notifiedFile, readNotified } from '../../health/state-files';
import { say } from '../../program/write-line';
import { fromBytes } from '../../language/characters';
import { grouped } from '../make-report';
import { findingText, headline } from '../status-text';
import { ClusterError, loadOn, ownName, survey } from '../survey';
import { decide, type Decision } from './decide';
import { type Message } from './message';
import { deliver } from './targets';

const COLUMNS = 76;

/** By resource, of those on this node that have one. */
export function notifyTargets(): ReadonlyMap<string, string> {
  const loaded = loadOn(ownName(), process.env);
  const own = loaded.config.resources.filter(({ ignore }) => !ignore);
  return new Map(
    own.flatMap((one) =>
      notesOf(
        loaded,
        one,
      )('notify')
        .slice(0, 1)
        .map((target) => [fromBytes(one.name), target] as const),
    ),
  );
}

function messageOf(decisions: readonly Decision[]): Message {
  const begun = grouped(decisions.flatMap((one) => one.begun).sort((a, b) => b.weight - a.weight));
  const notices = decisions.flatMap(({ resource, ended }) => ended.map((one) => ({ ...one, resource })));
  const ended = [...Map.groupBy(notices, ({ title }) => title)].map(([title, all]) => ({
    title,
    resources: [...new Set(all.map(({ resource }) => resource))],
    hosts: [...new Set(all.flatMap(({ host }) => host ?? []))],
  }));
  const heads = [
    ...begun.map((one) => `${one.status.toUpperCase()} ${headline(one)}`),
    ...ended.map((one) => `ENDED ${headline(one)}`),
  ];
  const texts = [
    ...begun.map((one) => findingText(one, COLUMNS)),
    ...heads.slice(begun.length).map((head) => `${head}\n`),
  ];
  return {
    subject: printable(`udrbd: ${heads[0]}${heads.length > 1 ? ` (and ${heads.length - 1} more)` : ''}`),
    text: printable(
      [...texts, `Sent by ${ownName()}. 'udrbd status' on any node shows the present state.\n`].join('\n'),
    ),
    headlines: heads.map((head) => printable(head)),
    begun,
    ended,
  };
}

interface Outcome {
  readonly records: ReadonlyMap<string, NotifyRecord>;
  readonly failures: readonly string[];
}

/** One message for each target, whatever the number of its resources. */
async function report(targets: ReadonlyMap<string, string>): Promise<Outcome> {
  const decisions = (await survey(undefined))
    .filter(({ name }) => targets.has(name))
    .map((answers) =>
      decide(answers, answers.hosts.find(({ host }) => sameHost(host, ownName()))?.host ?? '', Date.now()),
    );
  const records = new Map(decisions.map(({ resource, unsent }) => [resource, unsent]));
  const due = decisions.filter(({ begun, ended }) => begun.length + ended.length > 0);
  const failures: string[] = [];
  for (const [target = '', all] of Map.groupBy(due, ({ resource }) => targets.get(resource))) {
    const message = messageOf(all);
    const failure = (await deliver(target, message))?.slice(-300);
    if (failure === undefined) say(1, `Sent: ${message.subject}`);
    else failures.push(failure);
    for (const { resource, sent, unsent } of all)
      records.set(resource, failure === undefined ? sent : { ...unsent, failure });
  }
  return { records, failures };
}

async function test(targets: ReadonlyMap<string, string>, directory: string): Promise<Outcome> {
  const records = new Map(readNotified(directory));
  const failures: string[] = [];
  for (const [target, all] of Map.groupBy(targets.keys(), (name) => targets.get(name) ?? '')) {
    const text = `Problems of ${all.join(', ')} are reported this way.\n`;
    const failure = (
      await deliver(target, {
        subject: `udrbd: test message from ${ownName()}`,
        text,
        headlines: [],
        begun: [],
        ended: [],
      })
    )?.slice(-300);
    if (failure === undefined) say(1, `Sent a test message for ${all.join(', ')}.`);
    else failures.push(failure);
    for (const name of all)
      records.set(name, { at: 0, notices: [], pending: [], ...records.get(name), failure });
  }
  return { records, failures };
}

async function notify(options: { readonly test?: boolean }): Promise<void> {
  const targets = notifyTargets();
  if (targets.size === 0)
    throw new ClusterError(
      "no resource of this node has a target: see 'udrbd init --from RESOURCE --notify TARGET'",
    );
  const directory = runDirectoryPath(process.env);
  const file = notifiedFile(directory);
  fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
  // The end of this process releases it.
  if (lockNow(fs.openSync(`${file}.lock`, 'w', 0o600)) === 'held')
    throw new ClusterError("another 'udrbd notify' is running: try again in a moment");
  const { records, failures } = await (options.test === true ? test(targets, directory) : report(targets));
  writeWhole(file, JSON.stringify(Object.fromEntries(records)));
  if (failures.length > 0)
    throw new ClusterError(printable(`a message was not delivered: ${failures.join('; ')}`));
}

export const notifyCommand = (): Command =>
  new Command('notify')
    .description(
      "report problems that have begun or ended, as the timer of 'udrbd init --notify' does each minute",
    )
    .option('--test', 'send a test message from this node')
    .action(notify);
