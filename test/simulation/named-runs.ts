import { join } from 'node:path';
import { runBundled } from './run-bundled';
import { type Mix } from '../../src/simulation/cluster/cluster-settings';

/** One history of the simulation that has failed before. */
export interface NamedRun {
  readonly seed: number;
  readonly hosts: number;
  readonly mix: Mix;
  /** 300 if not named. */
  readonly steps?: number;
  /** What was wrong. */
  readonly why: string;
}

/** A test for each run, all of them in one process: starting and warming one up takes longer than most runs. */
export function testNamedRuns(title: string, runs: readonly NamedRun[]): void {
  describe(title, () => {
    const failures = new Map<string, string>();
    const nameOf = ({ seed, hosts, mix, steps = 300 }: NamedRun): string =>
      `${seed}:${hosts}:${mix}:${steps}`;
    let lastLine: string | undefined;

    beforeAll(() => {
      const list = runs.map(nameOf).join(',');
      const lines = runBundled(join(__dirname, '../../src/simulation/main.ts'), ['--runs', list])
        .trimEnd()
        .split('\n');
      lastLine = lines.at(-1);
      lines.forEach((line, i) => {
        const replay = /--seed (\d+) --hosts (\d+) --steps (\d+) --mix (\w+)/.exec(lines[i + 1] ?? '');
        if (!line.includes('FAILED') || !replay) return;
        const [, seed, hosts, steps, mix] = replay;
        failures.set([seed, hosts, mix, steps].join(':'), line);
      });
    }, 300_000);

    test('all of them are run', () => {
      expect(lastLine).toBe(`${runs.length - failures.size} passed, ${failures.size} failed`);
    });
    test.each(runs)('$mix mix, $hosts hosts, seed $seed: $why', (run) => {
      expect(failures.get(nameOf(run))).toBeUndefined();
    });
  });
}
