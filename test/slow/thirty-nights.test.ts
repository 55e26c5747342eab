/** The nightly job on three nodes, for a month in which much goes wrong. Every run that exits with 0 restores to the volume of its night. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { QuickLab, well } from '../e2e/quick-lab';
import { areInstalled } from '../programs';
import { Running } from '../running';
import { asRoot, Storage } from '../storage';

const [BLOCK, MiB, DAY] = [4096, 1 << 20, 86_400_000];
const HOSTS = ['alpha', 'beta', 'gamma'];
/** The backups of r0 are restored into r1. */
const lab = new QuickLab({ resources: 2, size: 4 * MiB, option: ['quorum=majority'] });
const storage = new Storage();
lab.serveEachTest();
afterEach(() => storage.clear());

const CLOCK = `const Real = Date, now = () => Real.now() + Number(process.env.AHEAD);
globalThis.Date = class extends Real { static now = now; constructor(...given) { super(...(given.length ? given : [now()])); } };`;

interface Listed {
  point: string;
  file: string;
  full: boolean;
  state: string;
  checked: string;
}

class Month {
  night = 0;
  primary = 'alpha';
  hosts = HOSTS;
  /** The first blocks of the volume: now, and at each point. */
  blocks = new Array<number>(800).fill(0);
  readonly saved = new Map<string, readonly number[]>();
  /** For each night the exit codes of the hosts. */
  readonly codes: string[] = [];
  readonly folder = storage.folder();
  readonly nas = storage.tmpfs(32 * MiB);

  constructor() {
    fs.writeFileSync(path.join(this.folder, 'clock.cjs'), CLOCK);
    fs.mkdirSync(path.join(this.folder, 'backup'));
    this.sh(`mount --bind ${this.nas} backup`);
  }
  sh(line: string): void {
    execFileSync('sh', ['-c', line], { cwd: this.folder });
  }
  async udrbd(host: string, line: string) {
    const clock = { NODE_OPTIONS: `--require ${this.folder}/clock.cjs`, AHEAD: String(this.night * DAY) };
    const env = { ...lab.env(host), ...clock };
    const run = new Running(['sh', '-c', `udrbd ${line}`], { cwd: this.folder, env });
    return { status: await run.status, output: run.output };
  }
  async must(host: string, line: string): Promise<string> {
    const result = await this.udrbd(host, line);
    expect(result).toMatchObject({ status: 0 });
    return result.output;
  }
  async list(): Promise<Listed[]> {
    return JSON.parse(await this.must(this.primary, 'backup --list --json backup/r0/all-nodes')) as Listed[];
  }
  async expectRestores(file: string): Promise<void> {
    await lab.on(this.primary, 'primary', 'r1');
    await this.must(this.primary, `restore --yes r1 ${file}`);
    expect([file, await this.read(1)]).toEqual([file, this.saved.get(file)]);
  }
  async read(minor: number): Promise<readonly (number | undefined)[]> {
    const bytes = await lab.read(this.primary, 0, this.blocks.length * BLOCK, minor);
    return this.blocks.map((_, at) => bytes[at * BLOCK]);
  }

  async pass(nights: number): Promise<void> {
    for (let left = nights; left > 0; left--) {
      this.night++;
      for (const at of [7, 300 + this.night, (this.night * 131) % 800])
        await lab.fill(this.primary, at, (this.blocks[at] = this.night));
      const codes = [];
      for (const host of HOSTS) codes.push(this.hosts.includes(host) ? await this.job(host) : '-');
      this.codes.push(codes.join(''));
    }
  }
  private async job(host: string): Promise<number | null> {
    const { status, output } = await this.udrbd(host, 'backup --nightly --keep 14 -- r0 backup');
    if (status !== 0) return status;
    const [, file = output] = /The new point is (\S+)\.$/m.exec(output) ?? [];
    this.saved.set(file, [...this.blocks]);
    await this.expectRestores(file);
    return status;
  }
}

async function play(month: Month): Promise<void> {
  await month.pass(4);

  month.sh('umount backup');
  await month.pass(2);
  expect(fs.readdirSync(path.join(month.folder, 'backup'))).toEqual([]);
  month.sh(`mount --bind ${month.nas} backup`);
  await month.pass(2);

  // The node that takes the backups is cut off, and the service fails over.
  for (const resource of ['r0', 'r1']) await lab.on('alpha', 'secondary', resource);
  await lab.drbdadm('alpha', 'disconnect', '--force', 'all');
  await lab.until('beta.quorum=true', 'beta.disk=UpToDate');
  await lab.on((month.primary = 'gamma'), 'primary', 'r0');
  await month.pass(3);
  await lab.drbdadm('alpha', 'connect', 'all');
  await lab.until(...well);
  await month.pass(3);

  month.sh('cat /dev/zero > backup/filler 2> /dev/null; true');
  await month.pass(2);
  month.sh('rm backup/filler');
  await month.pass(3);

  await lab.do('power-off', 'gamma');
  month.hosts = ['alpha', 'beta'];
  await lab.until('alpha.disk=UpToDate', 'alpha.quorum=true', 'alpha.gamma.connection=Connecting');
  await lab.on((month.primary = 'alpha'), 'primary', 'r0');
  await month.pass(3);
  await lab.do('start', 'gamma');
  month.hosts = HOSTS;
  await lab.until(...well);
  await month.pass(3);

  // Back to the night before last, on the node that has taken it.
  const { file = '' } = (await month.list()).at(-2) ?? {};
  expect(await month.must('alpha', `restore --yes r0 ${file}`)).toMatch(
    /overwrite the changed 1\S* MiB of r0/,
  );
  month.blocks = [...(month.saved.get(file) ?? [])];
  for (const host of HOSTS) expect(lab.onDisk(host, month.blocks.length)).toEqual(month.blocks);
  await month.pass(5);
}

(areInstalled('qemu-img', 'qemu-nbd') ? asRoot : test.skip)(
  'thirty nights with a missing NAS, a cut-off node, fail-overs, a full storage and a rollback',
  async () => {
    const month = new Month();
    try {
      await play(month);
      const nights = (count: number, codes: string): string[] => new Array<string>(count).fill(codes);
      expect(month.codes).toEqual([
        ...nights(4, '033'),
        ...nights(2, '111'),
        ...nights(2, '033'),
        ...nights(3, '103'),
        ...nights(3, '303'),
        ...nights(2, '111'),
        // No node has written for two nights, so the first one does.
        ...nights(3, '033'),
        ...nights(3, '03-'),
        ...nights(8, '033'),
      ]);
      const points = await month.list();
      expect(points.map(({ state, full }) => [state, full])).toEqual(
        Array.from({ length: 14 }, (_, index) => ['good', index === 0]),
      );
      for (const { file, checked } of points) {
        expect(Date.now() + month.night * DAY - Date.parse(checked)).toBeLessThan(14 * DAY);
        await month.expectRestores(file);
      }
    } finally {
      month.sh('umount backup; true');
    }
  },
  30 * 60_000,
);
