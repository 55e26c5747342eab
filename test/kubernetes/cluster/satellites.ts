/**
 * Stands for Piraeus where there is none: a DaemonSet shaped like the satellite's, of an image without udrbd or Node, with
 * the chart's own patch applied; and the configuration that LINSTOR would write.
 */
import { apply, DEBIAN, eventually, inPod, kube, kubectl, layer, NODES, on, podOn } from './cluster';

const LABEL = 'app=satellite';
export const RESOURCES = ['files', 'raw'];

export async function startSatellites(): Promise<void> {
  const entry = await layer(
    'entry',
    `mkdir -p usr/bin etc; echo 'include "/var/lib/linstor.d/*.res";' >etc/drbd.conf
    printf '#!/bin/sh\\necho $$ >/tmp/pid; exec sleep infinity\\n' >usr/bin/piraeus-entry.sh; chmod +x usr/bin/*`,
  );
  await kube('image', 'localhost/satellite:1', '[]', DEBIAN, entry);
  await kube('load', 'localhost/satellite:1');
  const rendered = await on(
    'cp',
    `helm template udrbd /shared/udrbd --set image=localhost/udrbd:1,piraeus.hostNetwork=false -s templates/piraeus-satellites.yaml |
      kubectl patch --local -f - --type merge -p {} -o 'jsonpath={.spec.podTemplate}'`,
  );
  const patch = `{"spec":{"template":${rendered}}}`;
  const patched = await on(
    'cp',
    `kubectl patch --local -f - -p '${patch}' -o json`,
    JSON.stringify(daemonSet()),
  );
  await apply(JSON.parse(patched));
  await satellitesRun();
}
export const satellitesRun = (): Promise<unknown> =>
  Promise.all(NODES.map((node) => eventually(() => inSatellite(node, 'test -s /tmp/pid'))));

function daemonSet(): object {
  const volumes = [
    ...['/dev', '/var/lib/linstor.d', '/var/lib/storage'].map((path) => ({ path, hostPath: { path } })),
    ...['/run', '/tmp'].map((path) => ({ path, emptyDir: {} })),
  ].map((volume, index) => ({ ...volume, name: `volume-${index}` }));
  const container = {
    name: 'linstor-satellite',
    image: 'localhost/satellite:1',
    env: [{ name: 'LB_FORCE_NODE_NAME', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } }],
    securityContext: { privileged: true, readOnlyRootFilesystem: true },
    volumeMounts: volumes.map(({ name, path }) => ({ name, mountPath: path })),
  };
  const spec = {
    initContainers: [{ name: 'drbd-module-loader', image: 'none' }],
    containers: [container],
    volumes: volumes.map((volume) => ({ ...volume, path: undefined })),
  };
  const labels = { app: 'satellite' };
  return {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name: 'satellite' },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  };
}

/** As a child of the satellite would run it. */
export async function inSatellite(node: string, script: string): Promise<string> {
  const pod = `${await podOn(node, LABEL)} -c linstor-satellite`;
  const enter = 'nsenter -m -t "$(cat /tmp/pid)" env "$(grep -z ^PATH= "/proc/$(cat /tmp/pid)/environ")"';
  return inPod(pod, `${enter} sh -e <<'SCRIPT'\n${script}\nSCRIPT`);
}
export async function replaceSatellite(node: string): Promise<void> {
  await kubectl(`delete pod ${await podOn(node, LABEL)}`);
  await satellitesRun();
}

/** With the addresses that the pods have now. n3 is the tiebreaker. */
export async function configure(then = 'drbdadm adjust all'): Promise<void> {
  const addresses = await Promise.all(NODES.map((node) => podOn(node, LABEL, 'status.podIP')));
  const resource = (name: string, minor: number): string => {
    const hosts = NODES.map(
      (node, id) =>
        `on ${node} { node-id ${id}; address ${addresses[id]}:${7000 + minor};
          disk ${node === 'n3' ? 'none' : `/var/lib/storage/${name}.img`}; }`,
    );
    return `resource ${name} {
      options { quorum majority; on-no-quorum suspend-io; on-no-data-accessible suspend-io; on-suspended-primary-outdated force-secondary; }
      net { rr-conflict retry-connect; connect-int 2; ping-int 3; ping-timeout 50; }
      disk { block-size 4096; }
      handlers { after-resync-target "echo $DRBD_RESOURCE >>/tmp/resynced"; }
      device minor ${minor}; meta-disk internal; ${hosts.join('\n')} connection-mesh { hosts n1 n2 n3; } }`;
  };
  const text = RESOURCES.map(resource).join('\n');
  const script = `cat >/var/lib/linstor.d/all.res <<'END'\n${text}\nEND\n${then}`;
  await Promise.all(NODES.map((node) => inSatellite(node, script)));
}
