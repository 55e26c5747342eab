/**
 * Random sequences of changes, hand edits, old files, interruptions and rival runs. Each `apply` either ends with the
 * cluster as its file says and no effect outside its plan, or refuses and changes nothing. UDRBD_SEQUENCES=FIRST-LAST.
 */
import { spawn } from 'node:child_process';
import fs from 'node:fs';
import { RandomStream } from '../../src/simulation/world/random-stream';
import { isRelease } from '../depth';
import { type Machines } from '../udrbd/machines';
import { machinesWithSsh, typed } from '../udrbd/over-ssh';

const [first = 1, last = first] = (process.env.UDRBD_SEQUENCES ?? (isRelease ? '1-200' : '1'))
  .split('-')
  .map(Number);
const STEPS = 7;
const HOSTS = [...'abcd'];
const OPTIONS = ['max-buffers', 'max-epoch-size', 'al-extents'];
const counts = { carriedOut: 0, refused: 0, interrupted: 0, rivals: 0 };

interface Observed {
  readonly text: string | undefined;
  /** `drbdsetup show`, without the states of connections. */
  readonly running: string;
  readonly bytes: number;
}
type Observation = Readonly<Record<string, Observed>>;

const nodesOf = (text = ''): string[] => text.match(/(?<=^ +on ")\w/gm) ?? [];
const valueOf = (option: string, text = ''): string | undefined =>
  new RegExp(`${option}\\s+(\\d+)`).exec(text)?.[1];
/** Each change and each edit leaves a comment with a number of its own. */
const marksOf = (text = ''): string[] => text.match(/# mark \d+\./g) ?? [];

class Sequence {
  private readonly drafts: string[] = [];
  private made = 0;
  readonly story: string[] = [];

  constructor(
    private readonly machines: Machines,
    private readonly random: RandomStream,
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

  private async observe(): Promise<Observation> {
    const one = async (host: string): Promise<readonly [string, Observed]> => {
      const text = this.read(this.installed(host));
      const shown = text === undefined ? '' : await this.machines.must(host, 'drbdsetup', 'show');
      const bytes = fs.statSync(this.machines.disk(host), { throwIfNoEntry: false })?.size ?? 0;
      return [host, { text, running: shown.replace(/.*_cstate.*\n/g, ''), bytes }];
    };
    return Object.fromEntries(await Promise.all(HOSTS.map(one)));
  }

  private edit(name: string): void {
    const text = this.read(name) ?? '';
    const option = this.random.below(2) === 0 ? `ko-count ${10 + ++this.made};` : undefined;
    const tuned =
      option === undefined ? text : text.replace(/ko-count \d+;/, '').replace('protocol C;', `$& ${option}`);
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
      `--size=${16 + 4 * this.made}M`,
      ...absent.slice(0, 1).map((one) => {
        // A node that returns has a new disk.
        fs.rmSync(this.machines.disk(one), { force: true });
        return this.machines.node(one).join(' ');
      }),
      ...(nodes.length > 2 ? [`--remove=${this.pick(nodes)}`] : []),
    ]);
    const file = `draft-${this.made}/r0.res`;
    expect((await this.udrbd(host, `init --from ${from} ${change} --output=${file}`)).status).toBe(0);
    if (this.random.below(3) === 0) this.edit(file);
    this.drafts.push(file);
    return file;
  }

  private async expectAsFileSays(text: string, after: Observation): Promise<void> {
    const meaning = (one = ''): string => one.replace(/# udrbd(: revision|: checksum|-history).*\n/g, '');
    for (const host of HOSTS)
      expect([host, meaning(after[host]?.text)]).toEqual([
        host,
        nodesOf(text).includes(host) ? meaning(text) : '',
      ]);
    for (const host of nodesOf(text)) {
      const { running = '', bytes } = after[host] ?? {};
      expect(bytes).toBe(Number(/udrbd: size (\d+)M/.exec(text)?.[1]) << 20);
      for (const option of [...OPTIONS, 'ko-count'])
        expect(valueOf(option, running)).toBe(valueOf(option, text));
      const status = await this.machines.must(host, 'drbdsetup', 'status');
      expect(status.match(/disk:UpToDate/g)).toHaveLength(nodesOf(text).length);
    }
  }

  private expectPlanned(output: string, before: Observation, after: Observation): void {
    const plan = output.match(/^ {2}\S.*/gm) ?? [];
    const size = Math.max(...HOSTS.map((host) => before[host]?.bytes ?? 0));
    for (const host of HOSTS) {
      const [was, now] = [before[host], after[host]];
      const lines = plan.filter((line) => new RegExp(`^ {2}(all|${host}) `).test(line)).join('\n');
      if (was?.text !== now?.text)
        expect(lines).toMatch(now?.text === undefined ? /take r0 down/ : /install revision/);
      if (was?.text === undefined || now?.text === undefined) continue;
      if (was.running !== now.running) expect(lines).toMatch(/set |node |adjust /);
      if (now.bytes > size) expect(plan.join()).toContain('grow r0');
      for (const option of [...OPTIONS, 'ko-count'])
        if (valueOf(option, was.running) !== valueOf(option, now.running)) expect(lines).toContain(option);
      for (const gone of nodesOf(was.text).filter((one) => !nodesOf(now.text).includes(one)))
        expect([lines, now.text]).toEqual([
          expect.stringContaining(`drop the node ${gone}`),
          expect.stringMatching(`removed \\d+ ${gone}`),
        ]);
      expect(marksOf(now.text)).toEqual(expect.arrayContaining(marksOf(was.text)));
    }
  }

  /** True if it was carried out. */
  private async apply(file: string, host = this.pick(HOSTS)): Promise<boolean> {
    const [before, text = ''] = [await this.observe(), this.read(file)];
    const { status, output } = await this.udrbd(host, `apply --yes ${file}`);
    const after = await this.observe();
    counts[status === 0 ? 'carriedOut' : 'refused']++;
    if (status !== 0) {
      expect(output).toMatch(/othing was changed/);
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
    for (const { status, output } of runs) if (status !== 0) expect(output).toMatch(/othing was changed/);
    // Both only if the second was made from the first.
    const winner = files.findLast((_, index) => runs[index]?.status === 0);
    if (winner === undefined) return expect(after).toEqual(before);
    await this.expectAsFileSays(this.read(winner) ?? '', after);
  }

  private async editOnNode(): Promise<void> {
    const host = this.pick(this.members());
    this.edit(this.installed(host));
    const others = this.members().filter((one) => one !== host);
    const other = this.random.below(2) === 0 ? this.installed(this.pick(others)) : this.pick(this.drafts);
    expect(await this.apply(other)).toBe(false);
    const file = this.random.below(2) === 0 ? this.installed(host) : undefined;
    if (file !== undefined) expect(await this.apply(file, host)).toBe(true);
    else expect((await this.udrbd(host, 'apply --yes r0')).status).toBe(0);
  }

  private async tuneWhileRunning(): Promise<void> {
    const host = this.pick(this.members());
    await this.machines.must(host, 'drbdsetup', 'disk-options', '0', `--al-extents=${500 + ++this.made}`);
    expect(await this.apply(this.installed(host), host)).toBe(true);
  }

  async play(): Promise<void> {
    await this.machines.init(this.pick(['ab', 'abc']), '--size=16M', '--minor=0');
    // As an earlier release wrote it.
    if (this.random.below(3) === 0) await this.machines.must('a', 'sed', '-i', '/udrbd-history/d', 'r0.res');
    this.drafts.push('r0.res');
    expect(await this.apply('r0.res')).toBe(true);
    const moves = [
      () => this.draft(),
      async () => this.apply(await this.draft()),
      () => this.apply(this.pick(this.drafts)),
      async () => this.interrupt(await this.draft()),
      () => this.rivals(),
      () => this.editOnNode(),
      () => this.tuneWhileRunning(),
    ];
    for (let step = 0; step < (isRelease || last > 1 ? STEPS : 3); step++)
      await this.pick<() => Promise<unknown>>(moves)();
  }
}

test.each(Array.from({ length: last - first + 1 }, (_, index) => first + index))(
  'sequence %i',
  async (seed) => {
    const machines = await machinesWithSsh();
    const sequence = new Sequence(machines, RandomStream.fromSeed(seed));
    try {
      await sequence.play();
    } catch (error) {
      process.stderr.write(`sequence ${seed}:\n${sequence.story.join('\n')}\n`);
      throw error;
    } finally {
      await machines.destroy();
    }
  },
  600_000,
);

afterAll(() => void process.stderr.write(`${last - first + 1} sequences: ${JSON.stringify(counts)}\n`));
