/** The chart on a real Kubernetes, with `local` volumes in place of LINSTOR's. The tests build on each other. */
import fs from 'node:fs';
import { sample } from '../../depth';
import {
  apply,
  capabilities,
  eventually,
  inPod,
  kube,
  kubectl,
  leftOn,
  loopsOfDaemon,
  NODES,
  on,
  podOn,
  rolledOut,
  rollOut,
  SHARED,
  startCluster,
  tools,
  whatIsMissingForCluster,
} from './cluster';
import {
  configure,
  inSatellite,
  replaceSatellite,
  RESOURCES,
  satellitesRun,
  startSatellites,
} from './satellites';
import {
  claim,
  expectAllFlushedRecords,
  idleSpec,
  pod,
  writerGoesOn,
  writerSpec,
  writerStarts,
} from './workloads';

const missing = whatIsMissingForCluster();
if (missing !== undefined) process.stderr.write(`SKIPPED: Kubernetes: ${missing}\n`);
const onMachine = missing === undefined ? describe : describe.skip;

jest.setTimeout(12 * 60_000);

const ROLLOUTS = sample([2, 1, 2, 1, 2], 5);
const KILLS = sample(['n1', 'n2', 'n1', 'n2', 'n1'], 3);
const INSTALLER = 'app.kubernetes.io/name=udrbd';
const installerLog = async (node: string): Promise<string> =>
  kubectl(`-n udrbd logs ${await podOn(node, INSTALLER)}`);
const runningRelease = (node: string): Promise<string> =>
  on(node, 'readlink /proc/$(cat /run/udrbd/drbdd.pid)/exe');
const roleOf = async (node: string, resource: string): Promise<string> =>
  tools(node, `drbdsetup role ${resource}`);

async function allConnected(): Promise<void> {
  for (const node of NODES)
    await eventually(async () => {
      const status = await tools(node, 'drbdsetup status');
      expect(status.match(/(?<!-)disk:UpToDate|peer-disk:UpToDate/g)).toHaveLength(2 * RESOURCES.length);
      expect(status).not.toMatch(/connection:|replication:|suspended/);
    });
}

function localVolume(name: string, volumeMode: string): object[] {
  const spec = { storageClassName: name, volumeMode };
  const withDisks = [{ key: 'kubernetes.io/hostname', operator: 'In', values: ['n1', 'n2'] }];
  const volume = {
    ...spec,
    capacity: { storage: '64Mi' },
    accessModes: ['ReadWriteOnce'],
    local: { path: `/dev/drbd${RESOURCES.indexOf(name)}` },
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: withDisks }] } },
  };
  return [
    { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec: volume },
    claim(name, spec),
  ];
}

/** The operator's definition of LinstorCluster, with one field of its spec. */
function linstorClusters(field: string): object {
  const open = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
  const openAPIV3Schema = { ...open, properties: { spec: { ...open, properties: { [field]: open } } } };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'linstorclusters.piraeus.io' },
    spec: {
      group: 'piraeus.io',
      scope: 'Cluster',
      names: { kind: 'LinstorCluster', plural: 'linstorclusters' },
      versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } }],
    },
  };
}

onMachine('the chart', () => {
  /** After a failure the others would only wait in vain. */
  let broken = false;
  const step = (name: string, body: () => Promise<void>): void =>
    test(name, async () => {
      if (broken) throw new Error('an earlier step has failed');
      broken = true;
      process.stderr.write(`kubernetes, after ${Math.round(process.uptime())} s: ${name}\n`);
      await body();
      broken = false;
    });
  beforeAll(() => startCluster());
  afterAll(() => (broken && process.env.KUBE_KEEP ? undefined : kube('down')));

  step('runs the daemon outside every pod, under systemd where there is one', async () => {
    const values = { image: 'localhost/udrbd:1', capabilities: capabilities(), piraeus: { enabled: false } };
    fs.writeFileSync(`${SHARED}/values.json`, JSON.stringify(values));
    await on('cp', 'helm install udrbd /shared/udrbd -n udrbd --create-namespace -f /shared/values.json');
    await Promise.all([rolledOut(), startSatellites()]);
    const cgroups = (node: string): Promise<string> =>
      on(node, 'cat /proc/$(cat /run/udrbd/drbdd.pid)/cgroup');
    for (const node of NODES) expect(await cgroups(node)).not.toContain('kubepods');
    expect(await cgroups('n1')).toContain('drbdd.service');
  });

  step('serves volumes that were configured from another image', async () => {
    const create = RESOURCES.map((name) => `truncate -s 96M /var/lib/storage/${name}.img`).join('; ');
    await configure(`[ $(uname -n) = n3 ] || { ${create}; drbdadm create-md --force all; }; drbdadm up all`);
    await inSatellite('n1', 'drbdadm wait-connect all; drbdadm new-current-uuid --clear-bitmap all');
    await allConnected();
    await inSatellite('n1', 'mkfs.ext4 -q /dev/drbd0');
    await apply(...localVolume('files', 'Filesystem'), ...localVolume('raw', 'Block'));
    await apply(pod('writer', writerSpec('files', 'n1')), pod('idle', idleSpec('n2', 'Block', ['raw'])));
    await writerGoesOn();
    const page = `http://${await podOn('n1', INSTALLER, 'status.podIP')}:9942/metrics`;
    expect(await on('cp', `busybox wget -qO- ${page}`)).toMatch(
      /^drbd_resource_role\{name="files".*"Primary"\} 1$/m,
    );
  });

  step("shows the module's files in another PID namespace", async () => {
    expect(await inSatellite('n1', 'cat /proc/drbd')).toMatch(/^version: 9\./);
    expect(await inSatellite('n1', 'cat /sys/block/drbd0/size')).toBe(
      await on('n1', 'blockdev --getsz /dev/drbd0'),
    );
  });

  step('keeps the node of an idle raw block volume Primary', async () => {
    await kubectl('wait --for=condition=Ready pod/idle --timeout=240s');
    await inPod('idle', 'echo kept | dd of=/dev/raw bs=4096 conv=sync,fsync');
    await expect(tools('n2', 'drbdsetup secondary raw')).rejects.toThrow('held open');
    await expect(tools('n1', 'drbdsetup primary raw')).rejects.toThrow('Multiple primaries');
    expect(await roleOf('n2', 'raw')).toBe('Primary');
  });

  step('reloads every node in each rollout, unnoticed by the pods', async () => {
    for (const release of ROLLOUTS) {
      const before = await Promise.all(NODES.map(runningRelease));
      await rollOut(release);
      await rolledOut();
      for (const [index, node] of NODES.entries()) expect(await runningRelease(node)).not.toBe(before[index]);
      await writerGoesOn();
    }
    expect(writerStarts()).toEqual(['n1']);
  });

  step('survives kills of the daemon, and leaves no loop device', async () => {
    for (const node of KILLS) {
      await allConnected();
      await on(node, 'kill -9 $(cat /run/udrbd/drbdd.pid)');
      await writerGoesOn();
    }
    await allConnected();
    expect(writerStarts()).toEqual(['n1']);
    expect(await roleOf('n2', 'raw')).toBe('Primary');
    expect(await inPod('idle', 'head -c 4 /dev/raw')).toBe('kept');
    for (const node of NODES) expect(await loopsOfDaemon(node)).toBe(String(RESOURCES.length));
  });

  step("follows a satellite into its next pod's network, and runs handlers there", async () => {
    const loop = await inSatellite(
      'n2',
      'truncate -s 1M /var/lib/storage/pool; losetup -f --show /var/lib/storage/pool',
    );
    await replaceSatellite('n2');
    await configure();
    await allConnected();
    await writerGoesOn();
    await eventually(() => inSatellite('n2', 'grep files /tmp/resynced'));
    const list = await inSatellite('n2', `losetup -l -O NAME,BACK-FILE; echo .; losetup -d ${loop}`);
    expect(list).toBe(`NAME BACK-FILE\n${loop} /var/lib/storage/pool.`);
  });

  step('refuses to uninstall while volumes are up', async () => {
    await expect(on('cp', 'helm -n udrbd uninstall udrbd')).rejects.toThrow();
    expect(await kubectl('-n udrbd logs job/udrbd-uninstall')).toContain('n1: resources are up: files, raw');
    await on('cp', `helm -n udrbd rollback udrbd ${1 + ROLLOUTS.length}`);
    await writerGoesOn();
  });

  step('has every flushed record on the other node after a power cut', async () => {
    await kube('cut', 'n1');
    await eventually(async () =>
      expect(await tools('n2', 'drbdsetup status files')).toMatch(/n1 connection:/),
    );
    await kubectl('delete pod writer --force');
    await apply(pod('writer', writerSpec('files', 'n2')));
    await eventually(() => expect(writerStarts()).toEqual(['n1', 'n2']));
    expectAllFlushedRecords('n1');
    await writerGoesOn();
  });

  step('resyncs only a part of the node that returns', async () => {
    await kube('boot', 'n1');
    await satellitesRun();
    await eventually(async () => {
      const address = await podOn('n1', 'app=satellite', 'status.podIP');
      await inSatellite('n1', `hostname -I | grep -wF ${address}`);
    });
    await configure();
    await allConnected();
    const sizes = (await on('n1', 'cat /run/udrbd/drbdd.log')).matchAll(/drbd files.*will sync (\d+) KB/g);
    const kib = [...sizes].map(([, size]) => Number(size));
    expect(kib.length).toBeGreaterThan(0);
    expect(Math.max(...kib)).toBeLessThan(48 * 1024);
  });

  step('stops a rollout at the first daemon that refuses', async () => {
    await rolledOut();
    await tools('n2', 'drbdsetup suspend-io 1');
    const before = await runningRelease('n2');
    await rollOut(1);
    await eventually(async () =>
      expect(await installerLog('n2')).toContain('The running daemon keeps serving'),
    );
    expect(await runningRelease('n2')).toBe(before);
    await expect(kubectl('-n udrbd rollout status daemonset/udrbd --timeout=1s')).rejects.toThrow();
    await tools('n2', 'drbdsetup resume-io 1');
    await rolledOut();
    expect(await runningRelease('n2')).not.toBe(before);
    await writerGoesOn();
  });

  step('leaves nothing on the nodes when it is uninstalled', async () => {
    await kubectl('delete pod writer idle --ignore-not-found');
    for (const node of NODES) await eventually(() => inSatellite(node, 'drbdsetup down all'));
    await kubectl('delete daemonset satellite --cascade=foreground');
    await on('cp', 'helm -n udrbd uninstall udrbd');
    await eventually(async () => expect(await kubectl('-n udrbd get pods,roles,jobs -o name')).toBe(''));
    for (const node of NODES) expect(await leftOn(node)).toBe('');
  });

  step("gives Piraeus's NFS server the tools, if the operator has one", async () => {
    // The chart's other objects would need their definitions too.
    const render = `kubectl apply -f - >&2
      cp -rT /shared/udrbd /tmp/chart; find /tmp/chart/templates -name '*.yaml' ! -name piraeus-cluster.yaml -delete
      helm template udrbd /tmp/chart --set image=localhost/udrbd:1 --dry-run=server`;
    // The API server takes a moment to serve a new kind.
    const withField = (field: string): Promise<string> =>
      eventually(() => on('cp', render, JSON.stringify(linstorClusters(field))), 60);
    const older = await withField('haController');
    expect(older).toContain('kind: LinstorCluster');
    expect(older).not.toContain('nfsServer');
    expect(await withField('nfsServer')).toMatch(/\n {2}nfsServer:\n[^]*- --systemd\n/);
  });
});
