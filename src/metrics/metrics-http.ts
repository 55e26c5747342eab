/** Serves metrics over HTTP, on a unix socket or an address: whoever reaches it may read them, and can do nothing else. */
import fs from 'node:fs';
import http from 'node:http';
import { errorMessage } from '../program/system-error';

/** Milliseconds for which a client may say nothing. */
const PATIENCE = 10_000;
const MOST_CLIENTS = 32;

async function answer(
  request: http.IncomingMessage,
  response: http.ServerResponse,
  collect: () => Promise<string>,
): Promise<void> {
  const [pathname] = (request.url ?? '/').split('?');
  const isRead = request.method === 'GET' || request.method === 'HEAD';
  if (!isRead || (pathname !== '/metrics' && pathname !== '/')) {
    response
      .writeHead(isRead ? 404 : 405, { 'Content-Type': 'text/plain' })
      .end('Metrics are at /metrics.\n');
    return;
  }
  const text = await collect();
  response.writeHead(200, { 'Content-Type': 'text/plain; version=0.0.4; charset=utf-8' }).end(text);
}

/** `place`: the path of a socket, which the caller's lock protects, or an address. */
export function serveMetrics(
  place: string | { readonly host: string; readonly port: number },
  collect: () => Promise<string>,
  complain: (text: string) => void,
): http.Server {
  const server = http.createServer((request, response) => {
    // Whatever is wrong with a metric, the program goes on.
    answer(request, response, collect).catch((error: unknown) => {
      complain(`no metrics: ${errorMessage(error)}`);
      response.destroy();
    });
  });
  server.headersTimeout = server.requestTimeout = server.timeout = PATIENCE;
  server.maxConnections = MOST_CLIENTS;
  server.on('error', (error) => complain(`metrics are not served: ${error.message}`));
  // Left behind by a program that was killed.
  if (typeof place === 'string') fs.rmSync(place, { force: true });
  return server.listen(typeof place === 'string' ? { path: place } : place).unref();
}
