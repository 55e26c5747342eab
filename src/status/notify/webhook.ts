/** A POST that reaches what curl reaches on this node: with the system's authorities, and through its proxy. */
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import tls from 'node:tls';
import { errorMessage } from '../../program/system-error';
import { type Message } from './message';
import { payloadFor } from './webhook-formats';

function authorities({ CURL_CA_BUNDLE: bundle }: NodeJS.ProcessEnv): string[] {
  const own = bundle ? [fs.readFileSync(bundle, 'utf8')] : [];
  return [...tls.getCACertificates('default'), ...tls.getCACertificates('system'), ...own];
}

/** As curl reads the variables: `all_proxy` counts too, and an address needs no scheme. */
function proxyFor({ protocol }: URL, env: NodeJS.ProcessEnv): string | undefined {
  const names = [`${protocol.slice(0, -1)}_proxy`, 'all_proxy'].flatMap((name) => [name, name.toUpperCase()]);
  const proxy = names.map((name) => env[name]).find(Boolean);
  return proxy === undefined || proxy.includes('://') ? proxy : `http://${proxy}`;
}

/** Resolves with the status. A redirection is not followed: it would turn the POST into a GET, which succeeds and delivers nothing. */
async function statusOf(
  url: URL,
  message: Message,
  proxy: string | undefined,
  signal: AbortSignal,
): Promise<number> {
  const { env } = process;
  // Node's complaint would have the proxy's password.
  if (proxy !== undefined && !/^https?:$/.test(URL.parse(proxy)?.protocol ?? ''))
    throw new Error('its address has to begin with http:// or https://');
  const proxyEnv = { http_proxy: proxy, https_proxy: proxy, no_proxy: env.no_proxy ?? env.NO_PROXY };
  const [client, trust] = url.protocol === 'https:' ? [https, { ca: authorities(env) }] : [http, {}];
  const { headers, body } = payloadFor(url, message);
  const agent = new client.Agent({ proxyEnv, ...trust });
  const request = client.request(url, {
    method: 'POST',
    headers: { 'user-agent': 'udrbd', ...headers },
    agent,
    signal,
  });
  request.on('error', () => undefined).end(body);
  const [response] = (await once(request, 'response', { signal })) as [http.IncomingMessage];
  response.destroy();
  return response.statusCode ?? 0;
}

/** Why it has failed; undefined if it was delivered. The path of the address is often a secret, so no complaint has it. */
export async function post(target: string, message: Message, patience: number): Promise<string | undefined> {
  const url = new URL(target);
  const proxy = proxyFor(url, process.env);
  const signal = AbortSignal.timeout(patience);
  try {
    const status = await statusOf(url, message, proxy, signal);
    return status >= 200 && status < 300 ? undefined : `the webhook at ${url.host} answered with ${status}`;
  } catch (error) {
    const reason = signal.aborted
      ? 'no answer in time'
      : errorMessage(error)
          .replace(/; if the root CA.*/, '')
          .replace(/\/\/[^/@\s]*@/g, '//');
    const through = proxy === undefined ? '' : ` (the proxy is ${URL.parse(proxy)?.host ?? 'no address'})`;
    return `the webhook at ${url.host} cannot be reached${through}: ${reason}`;
  }
}
