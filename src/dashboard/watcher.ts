/** Asks the cluster again and again, and keeps the last answer and a short history of each resource's I/O. */
import { setTimeout as pause } from 'node:timers/promises';
import { type Operation } from '../contract/latency';
import { errorMessage } from '../program/system-error';
import { timeline } from '../drbdadm/why/cluster-text';
import { type ClusterAnswers } from '../health/answers';
import { type Report, type ReportFinding } from '../health/report';
import { makeReport } from '../status/make-report';
import { type PageState, type Sample } from './messages';

const SAMPLES = 300;
const EVENTS = 40;
/** Milliseconds between two looks; more where a look takes long, so that it never is a load. */
const [LEAST_PAUSE, MOST_PAUSE] = [1000, 10_000];

/** What was added to the counters. Those of a node whose daemon was restarted begin anew, and are left out once. */
function added(
  before: ClusterAnswers,
  after: ClusterAnswers,
  operation: Operation,
): { bytes: number; ms: number | null } {
  const sum = { count: 0, bytes: 0, microseconds: 0 };
  for (const { host, facts } of after.hosts)
    for (const { volume, latency } of facts?.volumes ?? []) {
      const former = before.hosts
        .find((one) => one.host === host)
        ?.facts?.volumes.find((one) => one.volume === volume);
      const [was, now] = [former?.latency?.[operation], latency?.[operation]];
      if (was === undefined || now === undefined || now.count < was.count) continue;
      for (const key of ['count', 'bytes', 'microseconds'] as const)
        sum[key] += Math.max(0, now[key] - was[key]);
    }
  return { bytes: sum.bytes, ms: sum.count === 0 ? null : sum.microseconds / sum.count / 1000 };
}

function sampleOf(before: ClusterAnswers, after: ClusterAnswers, seconds: number): Sample {
  const [read, write] = [added(before, after, 'read'), added(before, after, 'write')];
  return {
    at: Date.now() / 1000,
    readBytes: read.bytes / seconds,
    writeBytes: write.bytes / seconds,
    readMs: read.ms,
    writeMs: write.ms,
    flushMs: added(before, after, 'flush').ms,
  };
}

function findingsOf(answers: ClusterAnswers): readonly ReportFinding[] {
  const { problems, notes } = makeReport([answers], 0);
  return [...problems, ...notes];
}

export class Watcher {
  private resources = new Map<
    string,
    { readonly answers: ClusterAnswers; readonly samples: readonly Sample[] }
  >();
  private report: Report | undefined;
  private lookedAt = performance.now();
  private failure: string | undefined;

  constructor(private readonly survey: () => Promise<readonly ClusterAnswers[]>) {}

  async look(): Promise<void> {
    const cluster = await this.survey();
    const seconds = (performance.now() - this.lookedAt) / 1000;
    const entries = cluster.map((answers) => {
      const known = this.resources.get(answers.name);
      const samples =
        known === undefined ? [] : [...known.samples, sampleOf(known.answers, answers, seconds)];
      return [answers.name, { answers, samples: samples.slice(-SAMPLES) }] as const;
    });
    this.report = makeReport(cluster, Date.now());
    [this.resources, this.lookedAt, this.failure] = [new Map(entries), performance.now(), undefined];
  }

  async watch(): Promise<never> {
    for (;;) {
      const began = performance.now();
      await this.look().catch((error: unknown) => (this.failure = errorMessage(error)));
      await pause(Math.min(MOST_PAUSE, Math.max(LEAST_PAUSE, 2 * (performance.now() - began))));
    }
  }

  state(name: string): PageState {
    const known = this.resources.get(name);
    return {
      report: this.report,
      ageSeconds: (performance.now() - this.lookedAt) / 1000,
      failure: this.failure,
      detail: known && {
        name,
        findings: findingsOf(known.answers),
        samples: known.samples,
        events: timeline(known.answers.hosts).slice(-EVENTS).reverse(),
      },
    };
  }
}
