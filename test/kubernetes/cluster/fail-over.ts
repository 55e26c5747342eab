/** Takes the writer's node away, and times the parts of the fail-over under Piraeus. */
import { eventually, kube, on, tools } from './cluster';
import { hasFlushedOn } from './workloads';

/** In seconds, by the name of the part. */
export type Times = Readonly<Record<string, number>>;

/** A script that ends at the first matching line. Polling with kubectl would slow down what is measured. */
const watch = (command: string, pattern: string): string =>
  `grep -qE '${pattern}' < <(exec timeout 240 ${command} 2>&1); kill $! || :`;
const watchApi = (kind: string, fields: string, pattern: string): Promise<string> =>
  on('cp', watch(`kubectl get ${kind} --watch -o 'jsonpath=${fields}{"\\n"}'`, pattern));

export async function failOver(
  fault: 'cut' | 'unplug',
  resource: string,
  from: string,
  to: string,
): Promise<Times> {
  const began = performance.now();
  const ends = {
    noticing: tools(to, watch(`drbdsetup events2 ${resource}`, `conn-name:${from} connection:Connecting`)),
    evicting: watchApi('pods', '{.metadata.name} {.spec.nodeName}', `writer-0 ${to}`),
    attaching: watchApi(
      'volumeattachments',
      '{.spec.source.persistentVolumeName} {.spec.nodeName} {.status.attached}',
      `${resource} ${to} true`,
    ),
    'promoting and mounting': on(
      to,
      `timeout 240 sh -c 'until grep -q ${resource}/mount /proc/mounts; do sleep 0.2; done'`,
    ),
    starting: eventually(() => expect(hasFlushedOn(to)).toBe(true), 240, 100),
  };
  const [seconds] = await Promise.all([
    Promise.all(Object.values(ends).map((end) => end.then(() => (performance.now() - began) / 1000))),
    kube(fault, from),
  ]);
  const parts = Object.keys(ends).map(
    (name, index) => [name, (seconds[index] ?? NaN) - (seconds[index - 1] ?? 0)] as const,
  );
  return { ...Object.fromEntries(parts), total: Math.max(...seconds) };
}

/** The median of each part. */
export function describeTimes(...runs: Times[]): string {
  const median = (name: string): number | undefined =>
    runs.map((times) => times[name] ?? NaN).toSorted((a, b) => a - b)[runs.length >> 1];
  return Object.keys(runs[0] ?? {})
    .map((name) => `${name} ${median(name)?.toFixed(1)} s`)
    .join(', ');
}
