/** The daemon's metrics, collected in slices between its I/O. */
import fs from 'node:fs';
import type http from 'node:http';
import { setTimeout as pause } from 'node:timers/promises';
import { journalOf } from '../../host-files/journal';
import { socketPath } from '../../host-files/run-directory';
import { type ControlServerCallbacks } from './served-client';
import { byResource } from '../../contract/openers';
import { diagnose } from '../../diagnosis/diagnose';
import { type FileSpace, spaceFinder } from '../../diagnosis/disk-space';
import { type BackupRecords, readBackupRecords } from '../../host-files/backup-records';
import { type ScrubRecords } from '../../host-files/scrub/findings';
import { readAllScrubRecords } from '../../host-files/scrub/records';
import { serveMetrics } from '../../metrics/metrics-http';
import { type MetricsPlace } from '../../metrics/metrics-place';
import { MetricsText } from '../../metrics/metrics-text';
import { type ResourceSnapshot } from '../../contract/snapshot';
import { type OtherWorker } from './other-workers';

export interface MetricsSource extends Pick<
  ControlServerCallbacks,
  'snapshots' | 'facts' | 'openers' | 'fileSpace' | 'others'
> {
  readonly directory: string;
  readonly nodeName: string;
  readonly release: string;
}

/** Milliseconds after which I/O gets its turn. */
const SLICE = 4;
/** Milliseconds for which an answer is good for others, too. */
const FRESH = 500;

/** Milliseconds for which a scrape waits for a file system. */
const PATIENCE = 2000;

/** One at a time: a file system that hangs must not take a thread with every scrape. */
function patiently<Result>(
  look: () => Promise<Result> | undefined,
  otherwise: Result,
): () => Promise<Result> {
  let running: Promise<Result> | undefined;
  return () => {
    running ??= look()?.finally(() => (running = undefined));
    const late = new Promise<Result>((resolve) => setTimeout(resolve, PATIENCE, otherwise).unref());
    return Promise.race([running ?? otherwise, late]);
  };
}

/** Standard error is the daemon's log, or that of its service manager. */
function complain(text: string): void {
  try {
    fs.writeSync(2, `drbdd: ${text}\n`);
  } catch {
    // Nobody listens.
  }
}

/** All that the metrics need from another worker. */
async function stateOf(worker: OtherWorker) {
  const late = pause(PATIENCE, [], { ref: false });
  const [snapshots, allFacts, openers, space] = await Promise.all([
    new Promise<readonly ResourceSnapshot[]>((resolve) => worker.dump(undefined, resolve)),
    worker.facts(),
    worker.openers(),
    Promise.race([worker.fileSpace(), late]),
  ]);
  const facts = new Map(allFacts.map((one) => [one.name, one]));
  const resources = await Promise.all(
    snapshots.map(async (resource) => ({
      resource,
      facts: facts.get(resource.name),
      events: await worker.journal(resource.name),
    })),
  );
  return { resources, openers, space };
}

export class MetricsServer {
  private readonly server: http.Server;
  private latest: { readonly at: number; readonly text: Promise<string> } | undefined;
  private readonly fileSpace = patiently<readonly FileSpace[]>(() => this.source.fileSpace?.(), []);
  private readonly backups = patiently<BackupRecords | undefined>(
    () => readBackupRecords(this.source.directory),
    undefined,
  );
  private readonly scrubs = patiently<(resource: string) => ScrubRecords>(
    () => readAllScrubRecords(this.source.directory),
    () => ({ scrubProblem: 'the file system of the records does not answer' }),
  );

  constructor(
    private readonly source: MetricsSource,
    place: MetricsPlace,
  ) {
    const where = place === 'socket' ? socketPath(source.directory, 'metrics.sock') : place;
    this.server = serveMetrics(where, () => this.text(), complain);
  }

  close(): void {
    this.server.close();
    this.server.closeAllConnections();
  }

  private text(): Promise<string> {
    const now = performance.now();
    if (this.latest === undefined || now - this.latest.at > FRESH)
      this.latest = { at: now, text: this.collect() };
    return this.latest.text;
  }

  private async collect(): Promise<string> {
    const { directory, nodeName, release } = this.source;
    const metrics = new MetricsText(release);
    const [space, scrubsOf, backups] = await Promise.all([this.fileSpace(), this.scrubs(), this.backups()]);
    const others = await Promise.all((this.source.others?.concerned() ?? []).map(stateOf));
    const spaceOf = spaceFinder([...space, ...others.flatMap((one) => one.space)]);
    const openers = byResource([...(this.source.openers?.() ?? []), ...others.flatMap((one) => one.openers)]);
    const foreign = new Map(others.flatMap((one) => one.resources).map((one) => [one.resource.name, one]));
    let began = performance.now();
    for (const resource of [...this.source.snapshots(), ...foreign.values().map((one) => one.resource)]) {
      const { events, facts } = foreign.get(resource.name) ?? {
        events: journalOf(directory).of(
          resource.name,
          resource.devices.map(({ minor }) => minor),
        ),
        facts: this.source.facts?.(resource.name)[0],
      };
      const subject = {
        host: nodeName,
        resource,
        events,
        facts,
        openers: openers.get(resource.name),
        space: resource.devices.flatMap(({ volume, disk }) => spaceOf(volume, disk?.backingDevice)),
        ...scrubsOf(resource.name),
        at: Date.now(),
      };
      metrics.add(subject, diagnose(subject), backups);
      if (performance.now() - began < SLICE) continue;
      await new Promise((resolve) => setImmediate(resolve));
      began = performance.now();
    }
    return metrics.toString();
  }
}
