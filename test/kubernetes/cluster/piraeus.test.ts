/** docs/kubernetes.md with the real operator, LINSTOR, CSI driver and HA controller. The tests build on each other. */
import fs from 'node:fs';
import {
  apply,
  capabilities,
  eventually,
  FOLDER,
  inPod,
  kube,
  kubectl,
  leftOn,
  NODES,
  on,
  rolledOut,
  rollOut,
  SHARED,
  startCluster,
  tools,
} from './cluster';
import { describeTimes, failOver, type Times } from './fail-over';
import { readByNfs, writeByNfs } from './nfs-client';
import { KIT, nameController, PIRAEUS, piraeusRuns, piraeusValues, rollBack, startOperator } from './piraeus';
import {
  claim,
  expectAllFlushedRecords,
  idleSpec,
  pod,
  writerGoesOn,
  writerSpec,
  writerStarts,
} from './workloads';

jest.setTimeout(30 * 60_000);

const CLASS = { storageClassName: 'udrbd' };
const MOUNTED_EXT4_GROWS = capabilities().includes('SYS_RESOURCE');
const tell = (text: string): void =>
  void process.stderr.write(`piraeus, after ${Math.round(process.uptime())} s: ${text}\n`);
/** scripts/run-suite.cjs counts the lines that begin so. */
const tellSkipped = (why: string): void => void process.stderr.write(`SKIPPED: ${why}\n`);
const resourceOf = (name: string): Promise<string> =>
  kubectl(`get pvc ${name} -o jsonpath={.spec.volumeName}`);
const ready = (name: string): Promise<string> =>
  kubectl(`wait --for=condition=Ready pod/${name} --timeout=300s`);
const connected = (): Promise<unknown> =>
  eventually(async () => {
    for (const node of NODES)
      expect(await tools(node, 'drbdsetup status')).not.toMatch(/connection:|replication:|suspended/);
  });

/** The chart's, with other parameters. */
async function storageClass(name: string, parameters: object): Promise<object> {
  const own = JSON.parse(await kubectl('get storageclass udrbd -o json')) as { parameters: object };
  return { ...own, metadata: { name }, parameters: { ...own.parameters, ...parameters } };
}

/** The goals are for an idle machine, so a time is told and not judged. */
async function timed(what: string, action: () => Promise<unknown>): Promise<void> {
  const began = Date.now();
  await action();
  tell(`${what} took ${((Date.now() - began) / 1000).toFixed(1)} s`);
}

/** The writer's node, and the one that it moves to while n3 is cordoned. */
async function writersNodes(): Promise<[string, string]> {
  const node = await kubectl('get pod writer-0 -o jsonpath={.spec.nodeName}');
  return [node, node === 'n1' ? 'n2' : 'n1'];
}

async function clockRunsOn(node: string): Promise<void> {
  await eventually(async () =>
    expect(await kubectl('get pod clock-0 -o jsonpath={.spec.nodeName}')).toBe(node),
  );
  await ready('clock-0');
}

/** It has all volumes again, and can take pods. */
async function isBack(node: string): Promise<void> {
  const name = await resourceOf('files');
  // Its disk may be UpToDate before it has met the others.
  await eventually(async () =>
    expect(await tools(node, `drbdsetup status ${name}`)).toContain('role:Primary'),
  );
  await connected();
  await piraeusRuns();
  await eventually(async () => expect(await kubectl(`get node ${node} -o jsonpath={.spec.taints}`)).toBe(''));
}

async function withoutN3(action: () => Promise<void>): Promise<void> {
  await kubectl('cordon n3');
  await action().finally(() => kubectl('uncordon n3'));
}

beforeAll(async () => {
  if (KIT === undefined)
    throw new Error('Set UDRBD_PIRAEUS to the folder with LINSTOR: see docs/internals/tests.md.');
  await startCluster('--attach-detach-reconcile-sync-period=5s');
});
beforeEach(() => tell(expect.getState().currentTestName ?? ''));
afterAll(() => (process.env.KUBE_KEEP ? undefined : kube('down')));

test('the operator accepts the chart, and all its pods get ready', async () => {
  await startOperator();
  const values = { image: 'localhost/udrbd:1', capabilities: capabilities(), piraeus: piraeusValues };
  fs.writeFileSync(`${SHARED}/values.json`, JSON.stringify(values));
  const options = 'udrbd /shared/udrbd -n udrbd -f /shared/values.json';
  await kubectl('create namespace udrbd');
  await kubectl('label namespace udrbd pod-security.kubernetes.io/enforce=privileged');
  await eventually(() =>
    on(
      'cp',
      `helm template ${options} --dry-run=server | kubectl apply --dry-run=server --validate=strict -f -`,
    ),
  );
  // As in Piraeus's guide to TLS for DRBD. Its container has no image here, so the chart has to remove it.
  await apply({
    apiVersion: 'piraeus.io/v1',
    kind: 'LinstorSatelliteConfiguration',
    metadata: { name: 'with-tlshd' },
    spec: {
      internalTLS: { secretName: 'udrbd-satellite-tls', tlsHandshakeDaemon: true },
      // On a busy machine Java needs more than the operator's 30 s.
      podTemplate: {
        spec: { containers: [{ name: 'linstor-satellite', startupProbe: { failureThreshold: 60 } }] },
      },
    },
  });
  await on('cp', `helm install ${options}`);
  await Promise.all([nameController(), rolledOut()]);
  await piraeusRuns();
  // Not even the first satellites, which the operator has replaced by now.
  expect(
    await kubectl(`${PIRAEUS} get controllerrevisions -o jsonpath={..initContainers[*].name}`),
  ).not.toMatch(/drbd-module-loader|drbd-shutdown-guard/);
});

test('a claim is bound, and a pod writes to it', async () => {
  const labels = { app: 'writer' };
  const template = { metadata: { labels }, spec: writerSpec('files') };
  await kubectl('cordon n2 n3');
  await timed('binding a claim', async () => {
    await apply(claim('files', CLASS, '128Mi'), {
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      metadata: { name: 'writer' },
      spec: { selector: { matchLabels: labels }, template },
    });
    await kubectl('wait --for=jsonpath={.status.phase}=Bound pvc/files --timeout=300s');
  }).finally(() => kubectl('uncordon n2 n3'));
  await writerGoesOn();
  expect(await tools('n1', 'drbdsetup show')).toMatch(/ping-int\s+1;/);
});

test("the manual's example runs", async () => {
  fs.copyFileSync(`${__dirname}/../../../packaging/helm/example.yaml`, `${SHARED}/example.yaml`);
  for (const node of NODES)
    await on(node, 'ctr -n k8s.io images tag --force localhost/busybox:1 docker.io/library/busybox:1');
  await kubectl('cordon n2 n3');
  await timed('binding a second claim', async () => {
    await kubectl('apply -f /shared/example.yaml');
    await kubectl('wait --for=create pvc/data-clock-0');
    await kubectl('wait --for=jsonpath={.status.phase}=Bound pvc/data-clock-0 --timeout=300s');
  });
  await kubectl('rollout status statefulset/clock --timeout=300s').finally(() => kubectl('uncordon n2 n3'));
  expect(await kubectl('-n udrbd exec daemonset/udrbd -- drbdsetup status')).toContain(
    await resourceOf('data-clock-0'),
  );
});

test('an idle raw block volume keeps its node Primary, and has the same sectors on the next node', async () => {
  await apply(claim('raw', { ...CLASS, volumeMode: 'Block' }));
  for (const node of ['n2', 'n3']) {
    await apply(pod('idle', idleSpec(node, 'Block', ['raw'])));
    await ready('idle');
    expect(await inPod('idle', 'blockdev --getss /dev/raw')).toBe('512');
    if (node === 'n2') await inPod('idle', 'echo kept | dd of=/dev/raw bs=4096 conv=sync,fsync');
    expect(await inPod('idle', 'head -c 4 /dev/raw')).toBe('kept');
    await expect(tools(node, `drbdsetup secondary ${await resourceOf('raw')}`)).rejects.toThrow('held open');
    expect(await tools(node, `drbdsetup role ${await resourceOf('raw')}`)).toBe('Primary');
    await kubectl('delete pod idle');
  }
});

test("a storage class with Piraeus's `tls: yes` gives encrypted links", async () => {
  await apply(
    await storageClass('tls', { 'property.linstor.csi.linbit.com/DrbdOptions/Net/tls': 'yes' }),
    claim('tls', { storageClassName: 'tls' }),
    pod('tls', idleSpec('n2', 'Filesystem', ['tls'])),
  );
  await ready('tls');
  await inPod('tls', 'echo secret >/tls/file; sync /tls/file');
  const name = await resourceOf('tls');
  expect(await tools('n2', `drbdsetup show ${name}`)).toMatch(/\btls\s+yes;/);
  await connected();
  expect((await tools('n2', `drbdsetup status ${name}`)).match(/tls:yes/g)).toHaveLength(2);
  await kubectl('delete pod/tls pvc/tls');
});

test('a read-only volume is read, and leaves its node Secondary', async () => {
  await apply(claim('text', CLASS), pod('author', idleSpec('n2', 'Filesystem', ['text'])));
  await ready('author');
  await inPod('author', 'echo written >/text/file');
  await kubectl('delete pod author');
  await apply(pod('reader', idleSpec('n3', 'Filesystem', ['text'], true)));
  await ready('reader');
  expect(await inPod('reader', 'cat /text/file')).toBe('written');
  await expect(inPod('reader', 'touch /text/other')).rejects.toThrow('Read-only');
  expect(await tools('n3', `drbdsetup role ${await resourceOf('text')}`)).toBe('Secondary');
  await kubectl('delete pod reader');
});

describe('a volume that is mounted in a pod', () => {
  const apiGroup = 'snapshot.storage.k8s.io';
  const apiVersion = `${apiGroup}/v1`;
  const write = (name: string): Promise<string> => inPod('origin', `echo ${name} >/origin/${name}.txt`);
  async function filesIn(name: string, node: string): Promise<string[]> {
    await apply(pod(name, idleSpec(node, 'Filesystem', [name])));
    await ready(name);
    const text = await inPod(name, `cat /${name}/*.txt`);
    await kubectl(`delete pod ${name}`);
    return text.split('\n');
  }

  test('is restored from a snapshot with the files that were closed, and not synced', async () => {
    await apply(
      {
        apiVersion,
        kind: 'VolumeSnapshotClass',
        metadata: { name: 'udrbd' },
        driver: 'linstor.csi.linbit.com',
        deletionPolicy: 'Delete',
      },
      claim('origin', CLASS),
      pod('origin', idleSpec('n2', 'Filesystem', ['origin'])),
    );
    await ready('origin');
    await connected();
    await write('first');
    const spec = { volumeSnapshotClassName: 'udrbd', source: { persistentVolumeClaimName: 'origin' } };
    await timed('a snapshot', async () => {
      await apply({ apiVersion, kind: 'VolumeSnapshot', metadata: { name: 'first' }, spec });
      await kubectl('wait --for=jsonpath={.status.readyToUse}=true volumesnapshot/first --timeout=240s');
    });
    await write('second');
    await apply(
      claim('restored', { ...CLASS, dataSource: { apiGroup, kind: 'VolumeSnapshot', name: 'first' } }),
    );
    expect(await filesIn('restored', 'n1')).toEqual(['first']);
  });

  // LINSTOR clones in LVM and ZFS pools, and the kernels of test machines have neither.
  test('stays writable when LINSTOR refuses to clone it in a file pool', async () => {
    await apply(
      claim('clone', { ...CLASS, dataSource: { kind: 'PersistentVolumeClaim', name: 'origin' } }),
      pod('clone', idleSpec('n3', 'Filesystem', ['clone'])),
    );
    await eventually(async () =>
      expect(await kubectl('events --for pvc/clone')).toContain('unsupported storage pools'),
    );
    await kubectl('delete pod/clone pvc/clone');
    await inPod('origin', 'echo third >/origin/third.txt; sync /origin/third.txt');
  });

  test('is rolled back on every node, once its pod is gone', async () => {
    await kubectl('delete pod origin');
    await rollBack(await resourceOf('origin'));
    for (const node of NODES) expect(await filesIn('origin', node)).toEqual(['first']);
  });

  test('is deleted, with its snapshot and its copy', async () => {
    const names = await Promise.all(['origin', 'restored'].map(resourceOf));
    await kubectl('delete volumesnapshot/first pvc/restored pvc/origin');
    await kubectl(`wait --for=delete pv ${names.join(' ')} --timeout=240s`);
    for (const node of NODES)
      await eventually(async () =>
        expect(await on(node, 'ls /var/lib/storage/pool /var/lib/linstor.d')).not.toMatch(
          new RegExp(names.join('|')),
        ),
      );
  });
});

test('five rollouts, which also restart the satellites, and five kills go unnoticed', async () => {
  for (const release of [2, 1, 2, 1, 2]) {
    await rollOut(release);
    await rolledOut();
    await writerGoesOn();
  }
  await piraeusRuns();
  for (const node of ['n1', 'n2', 'n1', 'n3', 'n1']) {
    await connected();
    await on(node, 'kill -9 $(cat /run/udrbd/drbdd.pid)');
    await writerGoesOn();
  }
  expect(await kubectl('get events -A --field-selector reason=VolumeWithoutQuorum -o name')).toBe('');
  expect(writerStarts()).toEqual(['n1']);
});

test('a node with systemd reboots without a drain: no I/O fails, and its volumes are unmounted', () =>
  withoutN3(async () => {
    await connected();
    const init = fs.readFileSync(`${FOLDER}/run/n1/init`, 'utf8').trim();
    const logFile = await fs.promises.open(`/proc/${init}/root/run/udrbd/drbdd.log`);
    await logFile.readFile();
    await inPod('clock-0', 'echo kept >/data/unsynced');
    const began = Date.now();
    await timed('shutting down', () => kube('halt', 'n1'));
    const took = Date.now() - began;
    const log = await logFile.readFile('utf8').finally(() => logFile.close());
    expect(log).toMatch(new RegExp(`${await resourceOf('files')}.*Primary -> Secondary`));
    expect(log).toContain('drbdd ended');
    // The shortest of the waits for a process that does not end.
    expect(took).toBeLessThan(30_000);
    await writerGoesOn();
    await clockRunsOn('n2');
    expect(await inPod('clock-0', 'cat /data/unsynced')).toBe('kept');
    expectAllFlushedRecords('n1');
    await kube('boot', 'n1');
    await isBack('n1');
  }));

test('the HA controller moves the pod after each of five power cuts, with every flushed record', () =>
  withoutN3(async () => {
    const name = await resourceOf('files');
    const times = await inPod('clock-0', 'cat /data/times; sync /data/times');
    const [runs, resyncedKib]: [Times[], number[]] = [[], []];
    while (runs.length < 5) {
      const [from, to] = await writersNodes();
      await writerGoesOn();
      const run = await failOver('cut', name, from, to);
      runs.push(run);
      tell(`power cut of ${from}: ${describeTimes(run)}`);
      expectAllFlushedRecords(from);
      await clockRunsOn(to);
      expect(await kubectl('exec clock-0 -- cat /data/times')).toContain(times);
      await kube('boot', from);
      await isBack(from);
      const log = await on(from, 'cat /run/udrbd/drbdd.log');
      for (const [, size] of log.matchAll(new RegExp(`${name}.*will sync (\\d+) KB`, 'g')))
        resyncedKib.push(Number(size));
    }
    tell(`median of the power cuts: ${describeTimes(...runs)}`);
    expect(resyncedKib.length).toBeGreaterThan(0);
    expect(Math.max(...resyncedKib)).toBeLessThan(128 * 1024);
  }));

test('it also moves the pod after a cut link, and the old pod ends when the link is back', () =>
  withoutN3(async () => {
    const [from, to] = await writersNodes();
    const name = await resourceOf('files');
    await writerGoesOn();
    tell(`cut link of ${from}: ${describeTimes(await failOver('unplug', name, from, to))}`);
    await kube('plug', from);
    await eventually(async () => expect(await on(from, 'cat /proc/mounts')).not.toContain(name));
    await isBack(from);
    expectAllFlushedRecords(from);
    await writerGoesOn();
  }));

/** Makes a ReadWriteMany claim, and returns its resource once that node exports it. */
async function serveByNfs(claimName: string, node: string): Promise<string> {
  await apply(claim(claimName, { ...CLASS, accessModes: ['ReadWriteMany'] }));
  await kubectl(`annotate pvc ${claimName} volume.kubernetes.io/selected-node=${node}`);
  await kubectl(`wait --for=jsonpath={.status.phase}=Bound pvc/${claimName} --timeout=300s`);
  const name = await resourceOf(claimName);
  await eventually(() => writeByNfs(node, name, 'served'));
  return name;
}

// Many kernels of test machines have no NFS client, so libnfs takes the place of the pods' mounts.
test('a ReadWriteMany volume is served by NFS, and by another node after a power cut', async () => {
  const [spared, server] = await writersNodes();
  // A cordoned node serves nothing. Later, drbd-reactor could get the order to stop just as it starts the export, and would hang.
  await kubectl(`cordon n3 ${spared}`);
  const name = await serveByNfs('many-writers', server).finally(() => kubectl(`uncordon n3 ${spared}`));
  await eventually(() => writeByNfs(spared, name, 'first'));
  await eventually(() => writeByNfs('n3', name, 'second'));
  expect(await tools(server, `drbdsetup role ${name}`)).toBe('Primary');

  await kube('cut', server);
  await timed('reading by NFS after a power cut', () => eventually(() => readByNfs('n3', name, 'first')));
  expect(await readByNfs('n3', name, 'first')).toBe('first');
  expect(await readByNfs(spared, name, 'second')).toBe('second');
  await kube('boot', server);
  await isBack(server);
  await kubectl('delete pvc many-writers');
  await kubectl(`wait --for=delete pv ${name} --timeout=240s`);
  await writerGoesOn();
});

// After the fail-over: where its file system cannot grow, the kubelet mounts the volume no more.
test('a volume grows while it is written to', async () => {
  await kubectl(`patch pvc files -p '{"spec":{"resources":{"requests":{"storage":"256Mi"}}}}'`);
  const node = await kubectl('get pod writer-0 -o jsonpath={.spec.nodeName}');
  const sizeOf = async (command: string): Promise<number> => Number(await on(node, command));
  const device = `/dev/drbd/by-res/${await resourceOf('files')}/0`;
  await eventually(async () =>
    expect(await sizeOf(`blockdev --getsize64 ${device}`)).toBeGreaterThanOrEqual(256 << 20),
  );
  if (MOUNTED_EXT4_GROWS)
    await eventually(async () =>
      expect(await sizeOf(`df -B1 --output=size ${device} | tail -n 1`)).toBeGreaterThan(200 << 20),
    );
  await writerGoesOn();
});

test('a mounted XFS grows, and its pod uses the new space', async () => {
  await apply(
    await storageClass('xfs', { 'csi.storage.k8s.io/fstype': 'xfs' }),
    claim('xfs', { storageClassName: 'xfs' }, '320Mi'),
    pod('grower', idleSpec('n2', 'Filesystem', ['xfs'])),
  );
  await ready('grower');
  await kubectl(`patch pvc xfs -p '{"spec":{"resources":{"requests":{"storage":"512Mi"}}}}'`);
  await kubectl('wait --for=jsonpath={.status.capacity.storage}=512Mi pvc/xfs --timeout=300s');
  await inPod('grower', 'dd if=/dev/zero of=/xfs/file bs=1M count=350 conv=fsync');
  await kubectl('delete pod/grower pvc/xfs');
});

test('csi-sanity passes on the storage class, with snapshots', async () => {
  fs.copyFileSync(`${KIT}/bin/csi-sanity`, `${SHARED}/csi-sanity`);
  // With the driver's default, one replica, detaching deletes a diskless resource. That can come before the demotion that
  // follows an unmount, and unlike Kubernetes, csi-sanity does not try again.
  const own = JSON.parse(await kubectl('get storageclass udrbd -o jsonpath={.parameters}')) as object;
  fs.writeFileSync(
    `${SHARED}/parameters.json`,
    JSON.stringify({ ...own, 'csi.storage.k8s.io/fstype': undefined }),
  );
  const skipped = `from an existing source volume${MOUNTED_EXT4_GROWS ? '' : '|node-expand is called after'}`;
  tellSkipped('LINSTOR cannot clone a volume in a file pool');
  if (!MOUNTED_EXT4_GROWS) tellSkipped('growing a mounted ext4 needs CAP_SYS_RESOURCE');
  const output = await on(
    'n3',
    `cd /var/lib/kubelet; /shared/csi-sanity --ginkgo.no-color --ginkgo.skip '${skipped}' --csi.testvolumeparameters /shared/parameters.json \\
      --csi.endpoint plugins/linstor.csi.linbit.com/csi.sock --csi.controllerendpoint pods/*/volumes/*/socket-dir/csi.sock \\
      --csi.mountdir $PWD/sanity-mount --csi.stagingdir $PWD/sanity-stage --csi.testvolumesize ${64 << 20} --csi.testvolumeexpandsize ${128 << 20}`,
  );
  tell(output.split('\n').slice(-2).join(' '));
  expect(output).toMatch(/SUCCESS! -- [1-9]\d+ Passed \| 0 Failed/);
});

test('one node mounts 50 claims', async () => {
  const names = Array.from({ length: 50 }, (_, index) => `many-${index}`);
  await timed('50 claims', async () => {
    await apply(
      ...names.map((name) => claim(name, CLASS, '16Mi')),
      pod('many', idleSpec('n2', 'Filesystem', names)),
    );
    await kubectl('wait --for=condition=Ready pod/many --timeout=1500s');
  });
  expect(
    await inPod(
      'many',
      'for each in /many-*; do echo 1 >$each/file; sync $each/file; done; cat /many-*/file | wc -l',
    ),
  ).toBe('50');
});

test("with them and full processors, neither a reload nor a kill of that node's daemon causes a fail-over", async () => {
  const identities = (): Promise<string> =>
    kubectl('get pods,volumeattachments -o jsonpath={.items[*].metadata.uid}');
  const before = await identities();
  const busy = await on(
    'n2',
    `for each in $(seq $(nproc)); do sh -c 'while :; do :; done' &>/dev/null & echo $!; done | xargs`,
  );
  try {
    for (const [what, command] of [
      ['a reload', 'drbdd --reload'],
      ['a kill', 'kill -9 $(cat /run/udrbd/drbdd.pid)'],
    ] as const) {
      await connected();
      await timed(`${what} and a write to each volume`, async () => {
        await tools('n2', command);
        await inPod('many', 'for each in /many-*; do echo 2 >$each/file; sync $each/file; done');
      });
    }
    await connected();
  } finally {
    await on('n2', `kill ${busy}`);
  }
  await writerGoesOn();
  expect(await identities()).toBe(before);
});

test('the chart is uninstalled once the claims are gone, and leaves nothing', async () => {
  await kubectl('delete statefulset,pod,pvc --all --timeout=900s');
  await eventually(async () => {
    for (const node of NODES)
      expect(await tools(node, 'drbdsetup show')).toBe('# No currently configured DRBD found.');
  }, 900);
  await on('cp', 'helm -n udrbd uninstall udrbd');
  await eventually(async () => expect(await kubectl(`${PIRAEUS} get daemonsets -o name`)).toBe(''));
  for (const node of NODES) await eventually(async () => expect(await leftOn(node)).toBe(''));
});
