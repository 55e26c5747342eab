/** The real Piraeus from a folder of programs (docs/internals/tests.md): its images, and its operator. */
import fs from 'node:fs';
import {
  capabilities,
  DEBIAN,
  eventually,
  FOLDER,
  here,
  kube,
  kubectl,
  layer,
  NODES,
  on,
  SHARED,
} from './cluster';

export const KIT = process.env.UDRBD_PIRAEUS;
export const PIRAEUS = '-n piraeus-datastore';
/** No test cuts its power. */
const ON_N3 = { nodeSelector: { 'kubernetes.io/hostname': 'n3' } };

/** By the operator's name for it: the programs in `/`, of which the first is the entry point, and the base. */
const IMAGES: Readonly<Record<string, { programs: string; base?: string; nodes?: string }>> = {
  'linstor-csi': { programs: 'linstor-csi linstor-wait-until', base: DEBIAN },
  'csi-node-driver-registrar': { programs: 'csi-node-driver-registrar' },
  'csi-livenessprobe': { programs: 'livenessprobe' },
  'csi-attacher': { programs: 'csi-attacher', nodes: 'n3' },
  'csi-provisioner': { programs: 'csi-provisioner', nodes: 'n3' },
  'csi-resizer': { programs: 'csi-resizer', nodes: 'n3' },
  'csi-snapshotter': { programs: 'csi-snapshotter', nodes: 'n3' },
};

/**
 * The NFS server's systemd runs privileged, and must not change this machine's kernel settings. The last arguments let it accept
 * cgroup v1.
 */
const SYSTEMD_ENTRY = [
  'sh',
  '-ec',
  'mount -o bind,ro /proc/sys /proc/sys; exec "$@" systemd.unified_cgroup_hierarchy=0 SYSTEMD_CGROUP_ENABLE_LEGACY_FORCE=1',
  'sh',
];

async function load(name: string, entry: string[], script: string, base?: string, nodes = ''): Promise<void> {
  const layers = [base ?? `${FOLDER}/images/busybox.layer`, await layer(name, script)];
  await kube('image', `localhost/${name}:1`, JSON.stringify(entry), ...layers);
  await here('KUBE_NODES=$1 "$2" load "$3"', nodes, `${__dirname}/kube.sh`, `localhost/${name}:1`);
}

async function loadImages(): Promise<void> {
  const bin = `'${KIT}/bin'`;
  const xfs = `cp -a '${KIT}/xfsprogs/.' .`;
  await Promise.all([
    load('server', ['/usr/bin/piraeus-entry.sh'], `cp -a '${KIT}/server/.' .; ${xfs}`, DEBIAN),
    load('nfs-server', SYSTEMD_ENTRY, `cp -a '${KIT}/nfs-server/.' .`, DEBIAN),
    load('ha-controller', [], `cp ${bin}/ha-controller agent`, DEBIAN),
    load('operator', [], `cp ${bin}/piraeus-operator manager; cp ${bin}/gencert .`, undefined, 'n3'),
    ...Object.entries(IMAGES).map(([name, { programs, base, nodes }]) =>
      load(
        name,
        [`/${programs.split(' ')[0]}`],
        `for each in ${programs}; do cp ${bin}/$each .; done; ${base === DEBIAN ? xfs : ''}`,
        base,
        nodes,
      ),
    ),
  ]);
}

/** A part of the control plane that most distributions bring. */
async function startSnapshotController(): Promise<void> {
  fs.cpSync(`${KIT}/snapshot-crds`, `${SHARED}/snapshot-crds`, { recursive: true });
  fs.copyFileSync(`${KIT}/bin/snapshot-controller`, `${SHARED}/snapshot-controller`);
  await kubectl('apply --server-side -f /shared/snapshot-crds');
  await on('cp', 'setsid -f /shared/snapshot-controller --kubeconfig $KUBECONFIG &>/var/log/snapshots.log');
}

export async function startOperator(): Promise<void> {
  await Promise.all([loadImages(), startSnapshotController()]);
  const images = {
    ...Object.fromEntries(
      [...Object.keys(IMAGES), 'ha-controller', 'nfs-server'].map((name) => [name, name]),
    ),
  };
  const named = Object.entries({ ...images, 'linstor-controller': 'server', 'linstor-satellite': 'server' });
  const components = Object.fromEntries(named.map(([name, image]) => [name, { image, tag: '1' }]));
  const patch = (kind: string, body: object): object => ({
    target: { kind },
    patch: JSON.stringify({ apiVersion: 'v1', kind, metadata: { name: 'any' }, ...body }),
  });
  const overlay = {
    resources: ['config/default'],
    images: [
      { name: 'quay.io/piraeusdatastore/piraeus-operator', newName: 'localhost/operator', newTag: '1' },
    ],
    patches: [
      patch('Deployment', {
        spec: { template: { spec: { ...ON_N3, securityContext: { runAsUser: 65532 } } } },
      }),
      patch('ConfigMap', { data: { '1_local.yaml': JSON.stringify({ base: 'localhost', components }) } }),
    ],
  };
  fs.cpSync(`${KIT}/operator`, `${SHARED}/operator`, { recursive: true });
  fs.writeFileSync(`${SHARED}/operator/kustomization.yaml`, JSON.stringify(overlay));
  await kubectl('apply --server-side -k /shared/operator');
  await kubectl(`${PIRAEUS} wait --for=condition=Available deployment --all --timeout=300s`);
}

const CSI_ARGUMENTS = [
  // The operator's own.
  '--csi-endpoint=unix://$(ADDRESS)',
  '--property-namespace=$(PROPERTY_NAMESPACE)',
  '--label-by-storage-pool=$(LABEL_BY_STORAGE_POOL)',
  '--enable-rwx=$(ENABLE_RWX)',
  '--enable-consistency-groups=$(ENABLE_CONSISTENCY_GROUPS)',
  '--nfs-reactor-config-map-name=$(NFS_REACTOR_CONFIG_MAP_NAME)',
  // Pods move to a node that has just returned, which the driver would treat as offline for a minute.
  '--node-cache-timeout=10s',
];
/** Ganesha ends if it may not declare itself an I/O flusher, which needs CAP_SYS_RESOURCE. */
function ganeshaPatches(): object[] {
  if (KIT === undefined || capabilities().includes('SYS_RESOURCE')) return [];
  const file = 'default-config.tmpl';
  const value = fs
    .readFileSync(`${KIT}/nfs-server/etc/nfs-helper/${file}`, 'utf8')
    .replace('NFS_Port', 'Allow_Set_Io_Flusher_Fail = true; NFS_Port');
  const patch = JSON.stringify([{ op: 'replace', path: `/data/${file}`, value }]);
  return [{ target: { kind: 'ConfigMap', name: 'linstor-csi-nfs-server-templates' }, patch }];
}
const CHART_VALUES = fs.readFileSync(`${__dirname}/../../../packaging/helm/udrbd/values.yaml`, 'utf8');
/** The chart's values for this cluster, which has no affinity controller. */
export const piraeusValues = {
  // The writer reports through a hostPath, with which no pod would be moved.
  haArguments: [...(CHART_VALUES.match(/(?<=^ {4}- )--.+$/gm) ?? []), '--fail-over-unsafe-pods'],
  storagePools: [{ name: 'pool', fileThinPool: { directory: '/var/lib/storage/pool' } }],
  cluster: {
    spec: {
      affinityController: { enabled: false },
      patches: ganeshaPatches(),
      controller: {
        podTemplate: {
          spec: {
            ...ON_N3,
            // On a busy machine, a pod without a request gets almost no processor time.
            containers: [
              {
                name: 'linstor-controller',
                resources: { requests: { cpu: '300m' } },
                livenessProbe: { timeoutSeconds: 20 },
              },
            ],
          },
        },
      },
      csiController: {
        podTemplate: {
          spec: {
            ...ON_N3,
            containers: [{ name: 'linstor-csi', args: CSI_ARGUMENTS }],
          },
        },
      },
    },
  },
};

/** What a cluster's DNS would do. */
export async function nameController(): Promise<void> {
  const address = await eventually(() =>
    kubectl(`${PIRAEUS} get service linstor-controller -o jsonpath={.spec.clusterIP}`),
  );
  fs.writeFileSync(
    `${SHARED}/names/linstor`,
    `${address} linstor-controller.piraeus-datastore.svc.cluster.local\n`,
  );
}

export async function piraeusRuns(): Promise<void> {
  await eventually(async () => {
    const pools = JSON.parse(await askLinstor('view/storage-pools')) as { storage_pool_name: string }[];
    expect(pools.filter((pool) => pool.storage_pool_name === 'pool')).toHaveLength(NODES.length);
  }, 600);
  await eventually(() => kubectl(`${PIRAEUS} wait --for=condition=Ready pod --all --timeout=60s`), 600);
}

/** Kubernetes has no rollback, so LINSTOR is asked. */
export async function rollBack(resource: string): Promise<void> {
  const definition = `resource-definitions/${resource}`;
  const snapshots = JSON.parse(await askLinstor(`${definition}/snapshots`)) as { name: string }[];
  expect(snapshots).toHaveLength(1);
  const post = '--header Content-Type:application/json --post-data {}';
  await askLinstor(`${definition}/snapshot-rollback/${snapshots[0]?.name}`, post);
}

const askLinstor = (page: string, options = ''): Promise<string> =>
  on(
    'n3',
    `busybox wget -T 120 ${options} -qO- http://$(cut -d ' ' -f 1 /shared/names/linstor):3370/v1/${page}`,
  );
