/**
 * Random sequences of changes, hand edits, old files, interruptions and rival runs. Each `apply` either ends with the
 * cluster as its file says and no effect outside its plan, or refuses and changes nothing. UDRBD_SEQUENCES=FIRST-LAST.
 * Setting a cluster up costs as much as a sequence, so each serves five: to replay sequence 13, give 11-13.
 */
import { spawn } from 'node:child_process';
import fs from 'node:fs';
import { type ResourceSnapshot } from '../../src/contract/snapshot';
import { DiskState } from '../../src/contract/states';
import { forgetConnections, sharedConnections } from '../../src/drbdsetup/connections';
import { RandomStream } from '../../src/simulation/world/random-stream';
import { hasHistory } from '../../src/setup/file-history';
import { isEdited } from '../../src/setup/join-notes';
import { type HandEdit, IMPOSSIBLE, POSSIBLE } from '../setup/hand-edits';
import { type Machines } from '../setup/machines';
import { machinesWithSsh, typed } from '../setup/over-ssh';

const [first = 1, last = first] = (process.env.UDRBD_SEQUENCES ?? '1').split('-').map(Number);
const [STEPS, PER_CLUSTER] = [3, 5];
const HOSTS = [...'abcd'];
const DEFAULTS = { 'max-buffers': 2048, 'max-epoch-size': 2048, 'al-extents': 1237, 'ko-count': 7 };
const OPTIONS = ['max-buffers', 'max-epoch-size', 'al-extents'];
const DATA = Buffer.alloc(1 << 20, 'data');
const NOTHING = /othing was changed/;
const counts = { passed: 0, carriedOut: 0, refused: 0, interrupted: 0, rivals: 0, handEdits: 0, removals: 0 };

/** What a file and a daemon both say of a node. */
interface Facts {
  readonly id: number;
  readonly minor: number;
  readonly disk: string;
  /** `NAME ID PORT PROTOCOL` */
  readonly peers: readonly string[];
  readonly options: Readonly<Record<string, unknown>>;
}
interface Observed {
  readonly text: string | undefined;
  readonly running: Facts | undefined;
  /** All options, also those that no sequence means to change. */
  readonly settings: string;
  /** Sizes by name. */
  readonly disks: Readonly<Record<string, number>>;
}
type Observation = Readonly<Record<string, Observed>>;

const nodesOf = (text = ''): string[] => text.match(/(?<=^ +on "?)\w/gm) ?? [];
const byOption = (value: (name: string, usual: number) => unknown): Facts['options'] =>
  Object.fromEntries(Object.entries(DEFAULTS).map(([name, usual]) => [name, value(name, usual)]));

function factsIn(text: string, host: string): Facts {
  const of = (node: string, value: string): string =>
    new RegExp(`on "${node}" \\{[^}]*${value}`).exec(text)?.[1] ?? '';
  const protocol = /protocol (\w);/.exec(text)?.[1];
  return {
    id: Number(of(host, 'node-id (\\d+)')),
    minor: Number(/minor (\d+);/.exec(text)?.[1]),
    disk: of(host, 'disk "(.*)"'),
    peers: nodesOf(text)
      .filter((node) => node !== host)
      .map((node) => `${node} ${of(node, 'node-id (\\d+)')} ${of(node, ':(\\d+);')} ${protocol}`)
      .sort(),
    options: byOption((name, usual) => Number(new RegExp(`${name} (\\d+)`).exec(text)?.[1] ?? usual)),
  };
}

function factsOf({ nodeId, devices: [device], connections }: ResourceSnapshot): Facts {
  const sets = [device?.disk?.options, ...connections.map(({ options }) => options)];
  const values = (name: string): unknown[] => [
    ...new Set(sets.flatMap((set) => (set as Facts['options'] | undefined)?.[name] ?? [])),
  ];
  return {
    id: nodeId,
    minor: device?.minor ?? -1,
    disk: device?.disk?.backingDevice ?? '',
    peers: connections
      .map(
        ({ name, peerNodeId, paths, options }) =>
          `${name} ${peerNodeId} ${paths[0]?.remote.port} ${options.protocol}`,
      )
      .sort(),
    options: byOption((name) => Number(values(name).join())),
  };
}

const settingsOf = ({ options, devices, connections }: ResourceSnapshot): string =>
  JSON.stringify([
    options,
    devices.map(({ disk }) => disk),
    connections.map((one) => [one.options, one.peerDevices[0]?.options]),
  ]);

const words = (text = ''): string => text.replace(/\s+/g, ' ');
/** Each change and each edit leaves a comment with a number of its own. */
const marksOf = (text = ''): string[] => text.match(/# mark \d+\./g) ?? [];

class Cluster {
  private readonly drafts: string[] = [];
  private made = 0;
  private hasData = false;
  readonly story: string[] = [];

  constructor(
    readonly machines: Machines,
    private random: RandomStream,
  ) {}

  private pick<T>(items: readonly T[]): T {
    return items[this.random.below(items.length)] as T;
  }
  private read(name: string): string | undefined {
    return fs.existsSync(this.machines.file(name))
      ? fs.readFileSync(this.machines.file(name), 'utf8')
      : undefined;
  }
  private installed = (host: string): string => `${host}/drbd.d/r0.res`;
  private members = (): string[] => HOSTS.filter((host) => this.read(this.installed(host)) !== undefined);
  private async udrbd(host: string, line: string): Promise<{ status: number; output: string }> {
    const result = await this.machines.on(host, 'env', ...typed(line));
    this.story.push(`${host}# udrbd ${line}\n${result.output}`);
    return result;
  }

  /** Asked without a program: starting programs is most of what a sequence costs. */
  private async snapshot(host: string): Promise<ResourceSnapshot | undefined> {
    const daemon = await sharedConnections(this.machines.environment(host)).connect(false);
    return (await daemon?.dump('r0'))?.[0];
  }

  private async observe(): Promise<Observation> {
    const files = fs.readdirSync(this.machines.folder);
    const one = async (host: string): Promise<readonly [string, Observed]> => {
      const found = await this.snapshot(host);
      const disks = files
        .filter((name) => name.startsWith(host) && name.endsWith('.img'))
        .map((name) => this.machines.file(name));
      return [
        host,
        {
          text: this.read(this.installed(host)),
          running: found && factsOf(found),
          settings: found === undefined ? '' : settingsOf(found),
          disks: Object.fromEntries(disks.map((disk) => [disk, fs.statSync(disk).size])),
        },
      ];
    };
    return Object.fromEntries(await Promise.all(HOSTS.map(one)));
  }

  private edit(name: string): void {
    const text = this.read(name) ?? '';
    const option = this.random.below(2) === 0 ? `ko-count ${10 + ++this.made};` : undefined;
    const tuned =
      option === undefined ? text : text.replace(/ko-count \d+;/, '').replace(/protocol \w;/, `$& ${option}`);
    fs.writeFileSync(this.machines.file(name), `${tuned}# mark ${++this.made}.\n`);
    this.story.push(`edit ${name}: ${option ?? 'a comment'}`);
  }

  /** From the file of a node, or from one that may never have been applied. */
  private async draft(): Promise<string> {
    const host = this.pick(this.members());
    const from = this.random.below(4) === 0 ? this.pick(this.drafts) : this.installed(host);
    const nodes = nodesOf(this.read(from));
    const absent = HOSTS.filter(
      (one) => !nodes.includes(one) && this.read(this.installed(one)) === undefined,
    );
    const change = this.pick([
      `--option=${this.pick(OPTIONS)}=${1000 + ++this.made}`,
      `--size=${Number(/udrbd: size (\d+)M/.exec(this.read(from) ?? '')?.[1]) + 4}M`,
      ...absent.slice(0, 1).map((one) => {
        // A node that returns has a new disk.
        fs.rmSync(this.machines.disk(one), { force: true });
        return this.machines.node(one).join(' ');
      }),
      ...(nodes.length > 2 ? [`--remove=${this.pick(nodes)}`] : []),
    ]);
    const file = `draft-${++this.made}/r0.res`;
    expect((await this.udrbd(host, `init --from ${from} ${change} --output=${file}`)).status).toBe(0);
    if (this.random.below(3) === 0) this.edit(file);
    this.drafts.push(file);
    return file;
  }

  private async expectAsFileSays(text: string, after: Observation): Promise<void> {
    const meaning = (one = ''): string =>
      words(one.replace(/# udrbd(: revision|: checksum|-history).*/g, ''));
    for (const host of HOSTS)
      expect([host, meaning(after[host]?.text)]).toEqual([
        host,
        nodesOf(text).includes(host) ? meaning(text) : '',
      ]);
    for (const host of HOSTS)
      expect(after[host]?.running).toEqual(nodesOf(text).includes(host) ? factsIn(text, host) : undefined);
    for (const host of nodesOf(text)) {
      const { disk } = factsIn(text, host);
      expect(after[host]?.disks[disk]).toBe(Number(/udrbd: size (\d+)M/.exec(text)?.[1]) << 20);
      const { devices = [], connections = [] } = (await this.snapshot(host)) ?? {};
      const states = [...devices, ...connections.flatMap((one) => one.peerDevices)].map(
        ({ info }) => info.disk,
      );
      expect(states).toEqual(nodesOf(text).map(() => DiskState.UpToDate));
      if (this.hasData)
        expect([disk, DATA.compare(fs.readFileSync(disk), 0, DATA.length)]).toEqual([disk, 0]);
    }
  }

  private expectPlanned(output: string, before: Observation, after: Observation): void {
    const plan = output.match(/^ {2}\S.*/gm) ?? [];
    const bytesOf = (one: Observed | undefined): number => one?.disks[one.running?.disk ?? ''] ?? 0;
    const size = Math.max(...HOSTS.map((host) => bytesOf(before[host])));
    for (const host of HOSTS) {
      const [was, now] = [before[host], after[host]];
      const lines = plan.filter((line) => new RegExp(`^ {2}(all|${host}) `).test(line)).join('\n');
      if (words(was?.text) !== words(now?.text))
        expect(lines).toMatch(now?.text === undefined ? /take r0 down/ : /install revision/);
      expect(Object.keys(now?.disks ?? {})).toEqual(expect.arrayContaining(Object.keys(was?.disks ?? {})));
      if (was?.running === undefined || now?.running === undefined) continue;
      if (was.settings !== now.settings) expect(lines).toMatch(/set |node |adjust |disk/);
      if (bytesOf(now) > size) expect(plan.join()).toContain('grow r0');
      if (was.running.disk !== now.running.disk) expect(lines).toContain(now.running.disk);
      if (was.running.peers.join() !== now.running.peers.join())
        expect(lines).toMatch(/the node |protocol|adjust /);
      for (const option of Object.keys(DEFAULTS))
        if (was.running.options[option] !== now.running.options[option]) expect(lines).toContain(option);
      for (const gone of nodesOf(was.text).filter((one) => !nodesOf(now.text).includes(one)))
        expect([lines, now.text]).toEqual([
          expect.stringContaining(`drop the node ${gone}`),
          expect.stringMatching(`removed \\d+ ${gone}`),
        ]);
      const named = hasHistory(was.text ?? '') ? '' : lines;
      expect(marksOf(`${now.text}${named}`)).toEqual(expect.arrayContaining(marksOf(was.text)));
    }
  }

  /** True if it was carried out. */
  private async apply(
    file: string,
    host = this.pick(HOSTS),
    refusal = NOTHING,
    flags = '',
  ): Promise<boolean> {
    const [before, text = ''] = [await this.observe(), this.read(file)];
    const { status, output } = await this.udrbd(host, `apply --yes ${flags}${file}`);
    const after = await this.observe();
    counts[status === 0 ? 'carriedOut' : 'refused']++;
    if (status !== 0) {
      expect(output).toMatch(refusal);
      expect([after, this.read(file)]).toEqual([before, text]);
      return false;
    }
    await this.expectAsFileSays(text, after);
    this.expectPlanned(output, before, after);
    return true;
  }

  /** Killed after so many lines of its steps. The same file then finishes the change. */
  private async interrupt(file: string): Promise<void> {
    const { machines } = this;
    const child = spawn('env', typed(`apply --yes ${file}`), {
      env: machines.environment(this.pick(HOSTS)),
      cwd: machines.folder,
    });
    const lines = 1 + this.random.below(8);
    let said = '';
    child.stdout.on('data', (more: Buffer) => {
      said += more.toString();
      if ((said.match(/^\w: /gm)?.length ?? 0) >= lines) child.kill('SIGKILL');
    });
    const isKilled = await new Promise((resolve) => child.on('close', (code) => resolve(code === null)));
    this.story.push(`# udrbd apply --yes ${file}${isKilled ? ', killed' : ''}\n${said}`);
    if (!isKilled) return;
    counts.interrupted++;
    // A run that nobody confirms waits for the step that goes on, and its lock keeps a late one from starting.
    await machines.on('a', 'sh', '-c', 'env "$@" </dev/null', 'sh', ...typed(`apply ${file}`));
    expect(await this.apply(file)).toBe(true);
  }

  private async rivals(): Promise<void> {
    const files = [await this.draft(), await this.draft()];
    const before = await this.observe();
    const runs = await Promise.all(files.map((file) => this.udrbd(this.pick(HOSTS), `apply --yes ${file}`)));
    const after = await this.observe();
    counts.rivals++;
    for (const { status, output } of runs) if (status !== 0) expect(output).toMatch(NOTHING);
    const revisionOf = (text: string): number => Number(/udrbd: revision (\d+)/.exec(text)?.[1]);
    const [winner, earlier] = files
      .flatMap((file, index) => (runs[index]?.status === 0 ? (this.read(file) ?? '') : []))
      .sort((one, other) => revisionOf(other) - revisionOf(one));
    if (winner === undefined) return expect(after).toEqual(before);
    await this.expectAsFileSays(winner, after);
    // Both only if one has all of the other: it was made from it, or from a file with the same change.
    if (earlier !== undefined) expect(winner).toContain(/udrbd-history: (\S+)/.exec(earlier)?.[1]);
  }

  private async editOnNode(): Promise<void> {
    const host = this.pick(this.members());
    this.edit(this.installed(host));
    const others = this.members().filter((one) => one !== host);
    const other = this.random.below(2) === 0 ? this.installed(this.pick(others)) : this.pick(this.drafts);
    // Nothing shows a new comment in the file of an earlier release: there the plan names it.
    const text = this.read(this.installed(host)) ?? '';
    const isSeen = hasHistory(text) || isEdited(text);
    if (await this.apply(other)) return expect(isSeen).toBe(false);
    const file = this.random.below(2) === 0 ? this.installed(host) : undefined;
    if (file !== undefined) expect(await this.apply(file, host)).toBe(true);
    else expect((await this.udrbd(host, 'apply --yes r0')).status).toBe(0);
  }

  private async tuneWhileRunning(): Promise<void> {
    const host = this.pick(this.members());
    await this.machines.must(host, 'drbdsetup', 'disk-options', '0', `--al-extents=${500 + ++this.made}`);
    expect(await this.apply(this.installed(host), host)).toBe(true);
  }

  /** Of a copy, or of the installed file, which is put back if the edit is refused. */
  private async editByHand(): Promise<void> {
    const edits = this.random.below(2) === 0 ? POSSIBLE : IMPOSSIBLE;
    const [kind, entry] = this.pick(Object.entries<HandEdit | readonly [HandEdit, RegExp]>(edits));
    const [host, subject] = [this.pick(this.members()), this.pick(this.members())];
    const text = this.read(this.installed(host)) ?? '';
    const file = this.random.below(2) === 0 ? this.installed(host) : `edit-${++this.made}.res`;
    const edit = typeof entry === 'function' ? entry : entry[0];
    fs.writeFileSync(this.machines.file(file), edit(text, subject), { mode: 0o600 });
    this.story.push(`edit ${file}: ${kind} (${subject})`);
    counts.handEdits++;
    if (await this.apply(file, host, edits === POSSIBLE ? /would lose quorum/ : /^udrbd: /m)) return;
    fs.writeFileSync(this.machines.file(file), text);
  }

  /** With a file that may be stale or unapplied, and perhaps an edit on a node that names another disk. */
  async remove(): Promise<void> {
    const host = this.pick(this.members());
    if (this.random.below(3) === 0) {
      const text = POSSIBLE['another disk'](this.read(this.installed(host)) ?? '', host);
      fs.writeFileSync(this.machines.file(this.installed(host)), text);
      fs.writeFileSync(factsIn(text, host).disk, DATA);
    }
    const before = await this.observe();
    const { status, output } = await this.udrbd(host, `remove --yes --delete-data ${this.pick(this.drafts)}`);
    const after = await this.observe();
    counts.removals++;
    if (status !== 0)
      return expect([output, after]).toEqual([expect.stringContaining('says otherwise'), before]);
    for (const one of HOSTS) {
      const { disks = {}, running } = before[one] ?? {};
      const kept = Object.entries(disks).filter(([disk]) => disk !== running?.disk);
      expect(after[one]).toEqual({ settings: '', disks: Object.fromEntries(kept) });
    }
  }

  async setUp(): Promise<void> {
    await this.machines.init(this.pick(['ab', 'abc']), '--size=16M', '--minor=0');
    // As an earlier release wrote it.
    if (this.random.below(3) === 0) await this.machines.must('a', 'sed', '-i', '/udrbd-history/d', 'r0.res');
    this.drafts.push('r0.res');
    this.hasData = this.random.below(2) === 0;
    if (this.hasData) fs.writeFileSync(this.machines.disk('b'), DATA);
    expect(await this.apply('r0.res', this.pick(HOSTS), NOTHING, this.hasData ? '--data-on=b ' : '')).toBe(
      true,
    );
    if (this.random.below(3) === 0)
      await this.machines.must(this.pick(this.members()), 'drbdadm', 'primary', 'r0');
  }

  async play(random: RandomStream): Promise<void> {
    this.random = random;
    const moves = [
      () => this.draft(),
      async () => this.apply(await this.draft()),
      () => this.apply(this.pick(this.drafts)),
      async () => this.interrupt(await this.draft()),
      () => this.rivals(),
      () => this.editOnNode(),
      () => this.tuneWhileRunning(),
      () => this.editByHand(),
      () => this.editByHand(),
    ];
    for (let step = 0; step < STEPS; step++) await this.pick<() => Promise<unknown>>(moves)();
  }
}

let cluster: Cluster | undefined;

async function endCluster(): Promise<void> {
  forgetConnections();
  await cluster?.machines.destroy();
  cluster = undefined;
}

test.each(Array.from({ length: last - first + 1 }, (_, index) => first + index))(
  'sequence %i',
  async (seed) => {
    const random = RandomStream.fromSeed(seed);
    try {
      if (cluster === undefined) {
        cluster = new Cluster(await machinesWithSsh(), random);
        cluster.machines.settings = { UDRBD_RESIDENT: undefined };
        await cluster.setUp();
      }
      await cluster.play(random);
      if (seed % PER_CLUSTER === 0) await cluster.remove().then(endCluster);
      counts.passed++;
    } catch (error) {
      process.stderr.write(`sequence ${seed}:\n${cluster?.story.join('\n')}\n`);
      await endCluster();
      throw error;
    }
  },
  1_200_000,
);

afterAll(async () => {
  await endCluster();
  process.stderr.write(`${last - first + 1} sequences: ${JSON.stringify(counts)}\n`);
});
