/** The daemon's metrics, collected in slices between its I/O. */
import fs from 'node:fs';
import type http from 'node:http';
import { journalOf } from '../channel/journal';
import { socketPath } from '../channel/run-directory';
import { type ResourceSnapshot } from '../contract/snapshot';
import { diagnose } from '../diagnosis/diagnose';
import { serveMetrics } from './metrics-http';
import { type MetricsPlace } from './metrics-place';
import { MetricsText } from './metrics-text';

export interface MetricsSource {
  readonly directory: string;
  readonly nodeName: string;
  readonly release: string;
  snapshots(): Iterable<ResourceSnapshot>;
}

/** Milliseconds after which I/O gets its turn. */
const SLICE = 4;
/** Milliseconds for which an answer is good for others, too. */
const FRESH = 500;

/** Standard error is the daemon's log, or that of its service manager. */
function complain(text: string): void {
  try {
    fs.writeSync(2, `drbdd: ${text}\n`);
  } catch {
    // Nobody listens.
  }
}

export class MetricsServer {
  private readonly server: http.Server;
  private latest: { readonly at: number; readonly text: Promise<string> } | undefined;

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
    let began = performance.now();
    for (const resource of this.source.snapshots()) {
      const events = journalOf(directory).of(
        resource.name,
        resource.devices.map(({ minor }) => minor),
      );
      metrics.add(resource, diagnose({ host: nodeName, resource, events }));
      if (performance.now() - began < SLICE) continue;
      await new Promise((resolve) => setImmediate(resolve));
      began = performance.now();
    }
    return metrics.toString();
  }
}
