/** The explorer plays what users get. */
import fs from 'node:fs';
import path from 'node:path';
import { OPTION_GROUPS, optionOf } from '../../src/simulation/cluster/option-groups';
import { layouts, promisedLayouts } from '../../src/simulation/explorer/layouts';
import { parseHistory } from '../../src/simulation/history/parse-history';
import { resourceFile } from '../../src/setup/init/resource-file';
import { PINGS } from '../../src/simulation/search/worlds';
import { TIMEOUTS } from '../../src/setup/cluster';
import { pingOptions } from '../../src/setup/timeouts';

/** DRBD's defaults where those of a history are others. */
const DEFAULTS = ['connect-int 10', 'auto-promote yes'];
const isOption = (line: string): boolean =>
  OPTION_GROUPS.some((group) => optionOf(group, line.split(' ')[0] ?? ''));

const ofInit = [...layouts].filter(([name]) => !/-(linstor|both|two-copies)$/.test(name));

test.each(ofInit)('%s has the options that init writes, and no others', (name, lines) => {
  const nodes = parseHistory(lines.join('\n')).layout.nodes.map(({ diskless }, id) => ({
    name: `n${id}`,
    id,
    address: `10.0.0.${id + 1}`,
    port: 7788,
    minor: 0,
    disk: diskless ? undefined : '/dev/sdb',
  }));
  const manager = name.endsWith('-io-error') ? 'reactor' : undefined;
  const notes = { revision: 1, size: 2 ** 30, mount: '/mnt', services: [], removed: [] };
  const text = resourceFile({ name: 'r0', nodes, secret: 'secret', tls: undefined, manager, ...notes });
  const written = [...text.matchAll(/^ +([a-z].*);$/gm)].map(([, line = '']) => line.replaceAll('"', ''));
  const played = lines.filter((line) => isOption(line) && !DEFAULTS.includes(line));
  expect(played.sort()).toEqual(
    written.filter((line) => !/^(disk|meta-disk|node-id) /.test(line) && isOption(line)).sort(),
  );
});

test('the worlds of the search have the timeouts of init and of the chart', () => {
  const chart = fs.readFileSync(path.join(__dirname, '../../packaging/helm/udrbd/values.yaml'), 'utf8');
  const ofChart = [...chart.matchAll(/Net\/ping-(?:int|timeout): (\d+)/g)].map(([, value]) => Number(value));
  const ofTimeouts = TIMEOUTS.flatMap((timeouts) =>
    ([undefined, 'pacemaker', 'reactor'] as const).map((manager) =>
      Object.values(pingOptions(timeouts, manager)),
    ),
  );
  expect(new Set([ofChart, ...ofTimeouts].map(String))).toEqual(new Set(PINGS.map(String)));
});

test("the suites explore-* have each layout of the README's promise", () => {
  const suites: Record<string, { command: string[] }> = require('../../scripts/suites.cjs').suites;
  const explored = Object.keys(suites)
    .filter((name) => name.startsWith('explore-'))
    .flatMap((name) => suites[name]?.command.filter((_, at, words) => words[at - 1] === '--layout'));
  expect(explored.sort()).toEqual([...promisedLayouts.keys()].sort());
});
