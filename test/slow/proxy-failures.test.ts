/** Two hosts replicate through proxies while each of the four processes is killed, and the link is cut. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { type NbdClient } from '../../src/lab/nbd-client';
import { ask } from '../../src/proxy/control/client';
import { QuickLab, well } from '../e2e/quick-lab';
import { playScenes, scene } from '../e2e/scenes';
import { pause, until } from '../until';

const MiB = 2 ** 20;
const [PIECE, PIECES] = [64 * 1024, 256];

const directoryOf = (lab: QuickLab, host: string): string => lab.host(host).runDirectory;
const diskOf = (lab: QuickLab, host: string): Buffer =>
  fs.readFileSync(lab.host(host).disk).subarray(0, PIECE * PIECES);

async function behind(lab: QuickLab): Promise<number> {
  const reply = await ask(directoryOf(lab, 'alpha'), 'print statistics');
  return Number(
    /^udrbd_proxy_behind_bytes.* (\d+)/m.exec(reply && 'output' in reply ? reply.output : '')?.[1],
  );
}

/** Writes each piece once, as fast as the device takes them but at most one in `gap` milliseconds. */
class Writer {
  readonly acknowledged: Buffer[] = [];
  private isStopped = false;
  private readonly ended: Promise<void>;

  constructor(
    private readonly client: NbdClient,
    gap: number,
  ) {
    this.ended = this.write(gap).catch(() => undefined);
  }
  private async write(gap: number): Promise<void> {
    for (let index = 0; index < PIECES && !this.isStopped; index++) {
      const bytes = randomBytes(PIECE).fill(index, PIECE / 2);
      await this.client.write(index * PIECE, bytes);
      this.acknowledged.push(bytes);
      await pause(gap);
    }
  }
  async stop(): Promise<void> {
    this.isStopped = true;
    await this.ended;
    await this.client.close().catch(() => undefined);
  }
  /** The acknowledged pieces that a disk lacks. */
  missingIn(disk: Buffer): readonly number[] {
    const has = (bytes: Buffer, index: number): boolean =>
      bytes.equals(disk.subarray(index * PIECE, (index + 1) * PIECE));
    return this.acknowledged.flatMap((bytes, index) => (has(bytes, index) ? [] : [index]));
  }
}

async function kill(lab: QuickLab, host: string, program: 'drbdd' | 'drbd-proxy'): Promise<void> {
  const pid = Number(fs.readFileSync(path.join(directoryOf(lab, host), `${program}.pid`), 'latin1'));
  expect(pid).toBeGreaterThan(1);
  if (program === 'drbdd') fs.writeFileSync(path.join(directoryOf(lab, host), 'no-restart'), '');
  process.kill(pid, 'SIGKILL');
  await until(`${program} has ended`, () => !fs.existsSync(`/proc/${pid}/exe`));
}

type Failure = readonly [
  name: string,
  cause: (lab: QuickLab) => Promise<void>,
  repair: (lab: QuickLab) => Promise<unknown>,
];
const failures: readonly Failure[] = [
  ...['alpha', 'beta'].flatMap((host): Failure[] => [
    [
      `${host}'s proxy is killed`,
      (lab) => kill(lab, host, 'drbd-proxy'),
      (lab) => lab.drbdadm(host, 'adjust', 'r0'),
    ],
    [`${host}'s daemon is killed`, (lab) => kill(lab, host, 'drbdd'), (lab) => lab.do('start', host)],
  ]),
  ['the link is cut', (lab) => lab.do('cut', 'alpha', 'beta'), (lab) => lab.do('heal')],
];

for (const protocol of ['A', 'C']) {
  const lab = new QuickLab({ hosts: 2, size: 64 * MiB, proxy: true, option: [`protocol=${protocol}`] });
  for (const [name, cause, repair] of failures)
    scene(
      `protocol ${protocol}: ${name}, nothing acknowledged is lost, and the disks end equal`,
      lab,
      async () => {
        await lab.do('slow', 'alpha', 'beta', '--rate', '1mbit', '--delay', '20ms');
        await lab.drbdadm('alpha', 'primary', 'r0');
        const writer = new Writer(await lab.open('alpha'), 10);
        if (protocol === 'A') await until('the buffer fills', async () => (await behind(lab)) > MiB);
        else await until('some writes complete', () => writer.acknowledged.length > 5);
        const before = writer.acknowledged.length;
        await cause(lab);
        const survivor = name.startsWith("alpha's daemon") ? 'beta' : 'alpha';
        // One name alone would also match the other host's connection to it, which may end first.
        await lab.until(`${survivor}.${survivor === 'alpha' ? 'beta' : 'alpha'}.connection!=Connected`);
        await writer.stop();
        // While the Primary is down, or has gone on alone, the peer has what protocol C promised until then.
        const promised = survivor === 'beta' ? Infinity : before;
        if (protocol === 'C')
          expect(writer.missingIn(diskOf(lab, 'beta')).filter((index) => index < promised)).toEqual([]);
        if (survivor === 'alpha') {
          const status = await lab.on('alpha', 'status', '--verbose', '--statistics', 'r0');
          const outOfSync = 1024 * Number(/out-of-sync:(\d+)/.exec(status)?.[1]);
          expect(outOfSync).toBeLessThanOrEqual(writer.acknowledged.length * PIECE);
        }
        await lab.do('heal');
        await repair(lab);
        await lab.until(...well);
        await lab.drbdadm('alpha', 'secondary', 'r0');
        expect(writer.missingIn(diskOf(lab, 'beta'))).toEqual([]);
        expect(diskOf(lab, 'alpha').equals(diskOf(lab, 'beta'))).toBe(true);
      },
    );
}

playScenes();
