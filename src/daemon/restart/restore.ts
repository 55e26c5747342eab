/** Sets the resources of a former worker up again, lower ones before those that are stacked on them, and gives them back to their users. */
import fs from 'node:fs';
import { isOpen } from '../../engine/restart/resource-record';
import { Resumption } from '../../engine/restart/resumption';
import { atMost, inEngine, type Parts } from './parts';
import { diskPathsOf, type FormerHost, type HostRecord } from './records';

/** Promises that are kept by name, and asked for before or after that. */
export class Milestones<Value> {
  private readonly all = new Map<string, { readonly promise: Promise<Value>; resolve(value: Value): void }>();

  private of(name: string): { readonly promise: Promise<Value>; resolve(value: Value): void } {
    let resolve: (value: Value) => void = () => undefined;
    const entry = this.all.get(name) ?? {
      promise: new Promise<Value>((given) => (resolve = given)),
      resolve,
    };
    this.all.set(name, entry);
    return entry;
  }
  reach(name: string, value: Value): void {
    this.of(name).resolve(value);
  }
  reached(names: readonly string[]): Promise<Value[]> {
    return Promise.all(names.map((name) => this.of(name).promise));
  }
}

export const namesOf = (records: readonly HostRecord[]): string[] =>
  records.map(({ snapshot }) => snapshot.name);
export const stackedOn = (name: string, records: readonly HostRecord[]): string[] =>
  namesOf(records.filter(({ below }) => below.includes(name)));

/** Milliseconds at most for which open resources, whose I/O waits, have the processor to themselves. */
const HEAD_START = 500;

/** In bytes. */
const sizeInUse = ({ volumes }: HostRecord, path: string): number | undefined =>
  volumes.flatMap(({ disks }) => disks).find((disk) => disk.path === path)?.size;

export class Restore {
  private readonly waiting = new Map<string, Resumption>();
  private readonly attached = new Milestones<void>();
  /** With the reason if its users get errors. */
  private readonly served = new Milestones<string | undefined>();
  private readonly created = Promise.withResolvers<void>();
  /** From then on a dump shows every resource. */
  readonly whenCreated = this.created.promise;
  readonly problems: string[] = [];

  /** From now on the resources are watched, whoever sets them up. `deadline`: of performance.now(). */
  constructor(
    private readonly parts: Parts,
    private readonly former: FormerHost,
    private readonly after: 'reload' | 'crash',
    private readonly deadline: number,
  ) {
    for (const record of former.records)
      this.waiting.set(record.snapshot.name, new Resumption(parts.host, record, after));
  }

  cancel(resource: string): void {
    const resumption = this.waiting.get(resource);
    if (resumption !== undefined) this.parts.queue.input(() => resumption.cancel());
  }
  /** Undefined once the resource is back. */
  recordForCrash(resource: string): HostRecord | undefined {
    const record = this.waiting.get(resource)?.recordForCrash;
    const former = this.former.records.find(({ snapshot }) => snapshot.name === resource);
    return record && former && { ...record, below: former.below, namespaces: former.namespaces };
  }
  whenAttached(): Promise<unknown> {
    return this.attached.reached(namesOf(this.former.records.filter(({ below }) => below.length === 0)));
  }

  /** After a crash, what a command has set up already is left alone. Where a reload was given up, some of it is still there. */
  async run(onDone: (resource: string) => void): Promise<void> {
    const { host, namespaces } = this.parts;
    const { records } = this.former;
    const existing = new Set(host.resources.keys());
    const isOurs = (name: string): boolean => this.after === 'reload' || !existing.has(name);
    const forgetDisks = this.inheritDisks();
    for (const record of records) {
      const { name } = record.snapshot;
      if (!isOurs(name)) continue;
      const refusals = await inEngine<readonly string[]>(this.parts, (done) =>
        this.waiting.get(name)?.createObjects(done),
      );
      namespaces.inherit(record.namespaces);
      if (!existing.has(name)) this.complain(name, refusals);
    }
    this.created.resolve();
    void this.attached.reached(namesOf(records)).then(forgetDisks);
    const open = records.filter(({ snapshot }) => isOpen(snapshot));
    const headStart = atMost(HEAD_START, this.attached.reached(namesOf(open)));
    await Promise.all(
      records.map(async (record) => {
        if (!isOpen(record.snapshot)) await headStart;
        await this.bringBack(record, isOurs(record.snapshot.name));
        this.waiting.delete(record.snapshot.name);
        onDone(record.snapshot.name);
      }),
    );
  }
  private inheritDisks(): () => void {
    const { disks } = this.parts;
    const descriptors = new Map(this.former.disks.map(({ path, fd }) => [path, fd]));
    const forget = this.former.records.flatMap((record) =>
      diskPathsOf(record).map((path) => {
        const fd = descriptors.get(path);
        descriptors.delete(path);
        return disks.inherit({ path, fd }, sizeInUse(record, path), this.deadline - performance.now());
      }),
    );
    for (const fd of descriptors.values()) if (fd !== undefined) fs.closeSync(fd);
    return () => forget.forEach((action) => action());
  }

  private async bringBack({ snapshot, below }: HostRecord, setsUp: boolean): Promise<void> {
    const { parts, former } = this;
    const { name } = snapshot;
    const resumption = this.waiting.get(name);
    if (resumption === undefined) return;
    const lower = await this.served.reached(below.filter((one) => namesOf(former.records).includes(one)));
    if (lower.some((failure) => failure !== undefined))
      parts.queue.input(() => resumption.cancel('the resource below it has failed'));
    else if (setsUp)
      this.complain(name, await inEngine(parts, (done) => resumption.attachAndConnect(former.bitmaps, done)));
    this.attached.reach(name, undefined);
    const patience = this.deadline - performance.now();
    const failure = await inEngine<string | undefined>(parts, (done) => resumption.whenReady(patience, done));
    for (const { minor } of snapshot.devices) {
      if (failure === undefined) parts.exports.resume(minor);
      else parts.exports.abandon(minor);
    }
    if (failure === undefined) parts.log.write('notice', `drbd ${name}: Goes on after the restart of drbdd`);
    else this.report(name, `Its users get I/O errors after the restart of drbdd: ${failure}`);
    this.served.reach(name, failure);
    await this.attached.reached(stackedOn(name, former.records));
    await inEngine(parts, (done) => resumption.settleRole(failure !== undefined, () => done()));
  }
  private complain(name: string, refusals: readonly string[]): void {
    for (const refusal of refusals) this.report(name, `after the restart: ${refusal}`);
  }
  private report(name: string, text: string): void {
    this.problems.push(`${name}: ${text}`);
    this.parts.log.write('error', `drbd ${name}: ${text}`);
  }
}
