/** Three Kubernetes nodes on this machine (kube.sh), with udrbd's image and its chart. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { whatIsMissing } from '../../../src/daemon/block-device/block-device-settings';
import { pause } from '../../until';

const SOURCES = path.resolve(__dirname, '../../..');
const SCRIPT = path.join(__dirname, 'kube.sh');
/** The packages stay there for the next run. */
export const FOLDER = process.env.KUBE_DIR ?? '/var/tmp/udrbd-kubernetes';
/** /shared on every host. */
export const SHARED = `${FOLDER}/shared`;
export const DEBIAN = `${FOLDER}/images/debian.layer`;
export const NODES = ['n1', 'n2', 'n3'];

export function whatIsMissingForCluster(): string | undefined {
  const isThere = (name: string): boolean =>
    (process.env.PATH ?? '').split(':').some((folder) => fs.existsSync(path.join(folder, name)));
  const absent = ['mmdebstrap', 'micromamba', 'openssl', 'mkfs.xfs', 'patchelf'].find(
    (name) => !isThere(name),
  );
  if (absent !== undefined) return `${absent} is not installed`;
  return whatIsMissing() ?? (fs.existsSync('/sys/fs/cgroup/memory') ? undefined : 'kube.sh needs cgroup v1');
}

/** The run's sweeper would kill the hosts, and leave the rest: `downAtExit` does its work. */
const env = { ...process.env, KUBE_DIR: FOLDER, TEST_RUN_OF_UDRBD: undefined };
/** What the program prints; rejects with all that it has said. */
function execute(program: string, words: readonly string[], input = ''): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = execFile(program, words, { env, cwd: SOURCES, maxBuffer: 1 << 28 }, (error, output) =>
      error === null ? resolve(output.trimEnd()) : reject(new Error(`${error.message}${output}`)),
    );
    child.stdin?.on('error', () => undefined).end(input);
  });
}
export const kube = (...words: string[]): Promise<string> => execute(SCRIPT, words);
export const here = (script: string, ...words: string[]): Promise<string> =>
  execute('bash', ['-ec', script, 'bash', ...words]);
/** `cp` has kubectl and helm. */
export const on = (host: string, script: string, input?: string): Promise<string> =>
  execute(SCRIPT, ['in', host, 'bash', '-ec', script], input);
export const kubectl = (words: string): Promise<string> => on('cp', `kubectl ${words}`);
export const apply = (...items: unknown[]): Promise<string> =>
  on('cp', 'kubectl apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
/** `pod`: as `kubectl exec` takes it, with its options. */
export const inPod = (pod: string, script: string): Promise<string> =>
  on('cp', `kubectl exec -i ${pod} -- sh -e`, script);

/** Tries until `attempt` does not throw. Most tries start programs, so they are many milliseconds `apart`. */
export async function eventually<T>(attempt: () => Promise<T> | T, seconds = 240, apart = 700): Promise<T> {
  for (const deadline = Date.now() + seconds * 1000; ; await pause(apart)) {
    try {
      return await attempt();
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
  }
}

/** A layer of an image, made by a script in an empty folder. */
export async function layer(name: string, script: string): Promise<string> {
  const file = `${FOLDER}/images/${name}.layer`;
  await here(`rm -rf "$1"; mkdir "$1"; cd "$1"; ${script}\ntar -cf "$2" .; rm -r "$1"`, `${file}.d`, file);
  return file;
}

/** What packaging/Containerfile makes, as releases 1 and 2 of `localhost/udrbd`. */
async function makeImages(): Promise<void> {
  const installed = 'usr/local/lib/node_modules/udrbd';
  const udrbd = await layer(
    'udrbd',
    `mkdir -p ${installed}; KUBE_DIR='${FOLDER}' '${SCRIPT}' add-node . '${process.execPath}'
    tar -C '${SOURCES}' -c bin packaging package.json dist/native $(cd '${SOURCES}'; echo dist/*.cjs) | tar -C ${installed} -x
    for name in udrbd-node drbdadm drbdsetup; do ln -s ../lib/node_modules/udrbd/bin/$name usr/local/bin/; done`,
  );
  const next = await layer('next', `mkdir -p ${installed}/dist; echo 2 >${installed}/dist/next-release`);
  await kube('image', 'localhost/udrbd:1', '[]', DEBIAN, udrbd);
  await kube('image', 'localhost/udrbd:2', '[]', DEBIAN, udrbd, next);
}

/** However this process ends. The lock makes the next run wait until that is done. */
async function downAtExit(): Promise<void> {
  fs.mkdirSync(FOLDER, { recursive: true });
  const words = [`${FOLDER}/lock`, 'sh', '-c', 'echo; read -r _; exec "$0" down', SCRIPT];
  const watcher = spawn('flock', words, { env, detached: true, stdio: ['pipe', 'pipe', 'ignore'] });
  await once(watcher.stdout, 'data');
  watcher.stdout.destroy();
  watcher.unref();
}

export async function startCluster(managerOptions = ''): Promise<void> {
  // With jest's `-t`, to go on with a cluster that was kept.
  if (process.env.KUBE_KEEP === 'reuse') return;
  if (!process.env.KUBE_KEEP) await downAtExit();
  await kube('down');
  fs.rmSync(SHARED, { recursive: true, force: true });
  await kube('prepare');
  fs.cpSync(`${SOURCES}/packaging/helm/udrbd`, `${SHARED}/udrbd`, { recursive: true });
  await Promise.all([
    here('KUBE_MANAGER_OPTIONS=$1 "$2" up "$3"', managerOptions, SCRIPT, String(NODES.length)),
    makeImages(),
  ]);
  await kube('load', 'localhost/udrbd:1', 'localhost/udrbd:2');
}

/** A container cannot get a capability that this machine withholds from us. */
export function capabilities(): string[] {
  const values = fs.readFileSync(`${SOURCES}/packaging/helm/udrbd/values.yaml`, 'utf8');
  const ours = BigInt(`0x${/^CapBnd:\s*(\w+)/m.exec(fs.readFileSync('/proc/self/status', 'utf8'))?.[1]}`);
  const all = values.match(/(?<=^ {2}- )[A-Z_]+$/gm) ?? [];
  const oftenWithheld: Readonly<Record<string, bigint | undefined>> = { SYS_MODULE: 16n, SYS_RESOURCE: 24n };
  return all.filter(
    (name) => oftenWithheld[name] === undefined || ((ours >> oftenWithheld[name]) & 1n) === 1n,
  );
}

export const rolledOut = (): Promise<string> =>
  kubectl('-n udrbd rollout status daemonset/udrbd --timeout=240s');
export async function rollOut(release: number): Promise<void> {
  await on(
    'cp',
    `helm -n udrbd upgrade udrbd /shared/udrbd --reuse-values --set image=localhost/udrbd:${release}`,
  );
}
export const podOn = (node: string, selector: string, field = 'metadata.name'): Promise<string> =>
  kubectl(
    `get pod -A -l ${selector} --field-selector spec.nodeName=${node} -o 'jsonpath={.items[0].${field}}'`,
  );
/** The node's own installation. */
export const tools = (node: string, script: string): Promise<string> =>
  on(node, `PATH=/opt/udrbd/current/bin:$PATH; ${script}`);
/** How many loop devices the daemons of this node have made since it booted, and not removed. */
export const loopsOfDaemon = (node: string): Promise<string> =>
  on(
    node,
    `for session in /run/udrbd/block/*; do grep -l "/\${session##*/}/" /sys/block/loop*/loop/backing_file || :; done | wc -l`,
  );
/** The files, processes and mounts of udrbd on a node. */
export const leftOn = (node: string): Promise<string> =>
  on(
    node,
    `ls -d /opt/udrbd /run/udrbd* /dev/drbd* /etc/systemd/system/{,*/}drbdd* 2>/dev/null || :
      pgrep -a '^(drbdd|udrbd)' || :; cut -d ' ' -f 2 /proc/mounts | grep udrbd | grep -v kubelet || :`,
  );
