/** The two calls to Kubernetes that udrbd makes, for the pods in this pod's namespace. */
import fs from 'node:fs';
import https from 'node:https';
import { text } from 'node:stream/consumers';

export interface Pod {
  readonly name: string;
  readonly node: string;
  readonly address: string | undefined;
}
interface PodList {
  readonly items: readonly {
    readonly metadata: { readonly name: string };
    readonly spec: { readonly nodeName?: string };
    readonly status: { readonly podIP?: string };
  }[];
}

const account = (name: string): string =>
  fs.readFileSync(`/var/run/secrets/kubernetes.io/serviceaccount/${name}`, 'utf8');

function call(method: 'GET' | 'PATCH', suffix: string, body?: unknown): Promise<string> {
  const options = {
    method,
    host: process.env.KUBERNETES_SERVICE_HOST,
    port: process.env.KUBERNETES_SERVICE_PORT,
    path: `/api/v1/namespaces/${account('namespace')}/pods${suffix}`,
    ca: account('ca.crt'),
    headers: { Authorization: `Bearer ${account('token')}`, 'Content-Type': 'application/merge-patch+json' },
    signal: AbortSignal.timeout(60_000),
  };
  return new Promise((resolve, reject) => {
    const request = https.request(options, (response) => {
      const settle = (answer: string): void =>
        response.statusCode === 200
          ? resolve(answer)
          : reject(new Error(`${method} ${options.path}: ${answer}`));
      text(response).then(settle, reject);
    });
    request.on('error', reject).end(body === undefined ? undefined : JSON.stringify(body));
  });
}

export async function listPods(selector: string): Promise<Pod[]> {
  const { items } = JSON.parse(
    await call('GET', `?labelSelector=${encodeURIComponent(selector)}`),
  ) as PodList;
  return items.map(({ metadata, spec, status }) => ({
    name: metadata.name,
    node: spec.nodeName ?? 'no node',
    address: status.podIP,
  }));
}

/** Null removes the annotation. */
export async function annotatePod({ name }: Pod, key: string, value: string | null): Promise<void> {
  await call('PATCH', `/${name}`, { metadata: { annotations: { [key]: value } } });
}
