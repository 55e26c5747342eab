/** Pods that use volumes, and what they report. */
import fs from 'node:fs';
import { eventually, SHARED } from './cluster';

/** It tells of a record only after its flush has completed. */
const WRITER = `trap exit TERM
n=$(tail -n1 /data/log 2>/dev/null); n=\${n:-0}
echo "$NODE start $n $(cat /data/log | wc -l)" >>/shared/records
while :; do
  n=$((n+1))
  if echo $n >>/data/log && sync /data/log; then how=flushed; else how=failed; fi
  echo "$NODE $how $n" >>/shared/records; sleep 0.1
done`;

const pinned = (node?: string): object => (node ? { nodeSelector: { 'kubernetes.io/hostname': node } } : {});
const BUSYBOX = { name: 'main', image: 'localhost/busybox:1' };

export const writerSpec = (claimName: string, node?: string): object => ({
  ...pinned(node),
  terminationGracePeriodSeconds: 1,
  containers: [
    {
      ...BUSYBOX,
      command: ['sh', '-c', WRITER.replaceAll('$(', () => '$$(')],
      env: [{ name: 'NODE', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } }],
      volumeMounts: ['data', 'shared'].map((name) => ({ name, mountPath: `/${name}` })),
    },
  ],
  volumes: [
    { name: 'data', persistentVolumeClaim: { claimName } },
    { name: 'shared', hostPath: { path: '/shared' } },
  ],
});

/** Does nothing with its volumes, which are /dev/NAME or /NAME. */
export const idleSpec = (
  node: string,
  mode: 'Block' | 'Filesystem',
  claims: string[],
  readOnly = false,
): object => ({
  ...pinned(node),
  terminationGracePeriodSeconds: 1,
  containers: [
    {
      ...BUSYBOX,
      command: ['sleep', '86400'],
      ...(mode === 'Block'
        ? { volumeDevices: claims.map((name) => ({ name, devicePath: `/dev/${name}` })) }
        : { volumeMounts: claims.map((name) => ({ name, mountPath: `/${name}` })) }),
    },
  ],
  volumes: claims.map((name) => ({ name, persistentVolumeClaim: { claimName: name, readOnly } })),
});

export const pod = (name: string, spec: object): object => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec,
});
export const claim = (name: string, spec: object, storage = '64Mi'): object => ({
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { name },
  spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage } }, ...spec },
});

function records(how: string): { node: string; numbers: number[] }[] {
  const file = `${SHARED}/records`;
  const lines = fs.existsSync(file) ? fs.readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
  return lines
    .map((line) => line.split(' '))
    .filter((words) => words[1] === how)
    .map(([node = '', , ...numbers]) => ({ node, numbers: numbers.map(Number) }));
}
export const writerStarts = (): string[] => records('start').map(({ node }) => node);
export const hasFlushedOn = (node: string): boolean => records('flushed').some((one) => one.node === node);

export async function writerGoesOn(): Promise<void> {
  const before = records('flushed').length;
  await eventually(() => expect(records('flushed').length).toBeGreaterThan(before + 1));
  expect(records('failed')).toEqual([]);
}

/** When the writer has moved away from a node without power. What fails there as it dies does not count. */
export function expectAllFlushedRecords(lost: string): void {
  const last = records('flushed').findLast(({ node }) => node === lost)?.numbers[0];
  const [found, lines] = records('start').at(-1)?.numbers ?? [];
  expect(last).toBeGreaterThan(0);
  expect(found).toBeGreaterThanOrEqual(last ?? Infinity);
  expect(lines).toBe(found);
  fs.writeFileSync(`${SHARED}/records`, '');
}
