/** Serves the page and its data, to whoever has the token. Nothing here changes anything. */
import { createHash, timingSafeEqual } from 'node:crypto';
import http from 'node:http';
import { type PageState } from './messages';

const digest = (text: string): Buffer => createHash('sha256').update(text).digest();

/** The page is one file. Only its own script and style count, and it can talk to this server alone. */
function policyFor(page: string): string {
  const own = (tag: string): string =>
    `'sha256-${digest(page.slice(page.indexOf(`<${tag}>`) + tag.length + 2, page.lastIndexOf(`</${tag}>`))).toString('base64')}'`;
  return `default-src 'none'; script-src ${own('script')}; style-src ${own('style')}; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'`;
}

/** The token is in the address and not in a cookie: browsers send cookies to every port of a host. */
export function dashboardServer(
  page: string,
  token: string,
  state: (resource: string) => PageState,
): http.Server {
  const headers = {
    'content-security-policy': policyFor(page),
    'cache-control': 'no-store',
    'referrer-policy': 'no-referrer',
    'x-content-type-options': 'nosniff',
  };
  return http.createServer((request, response) => {
    const send = (status: number, type: string, body: string): void =>
      void response.writeHead(status, { ...headers, 'content-type': `${type}; charset=utf-8` }).end(body);
    const url = URL.parse(request.url ?? '', 'http://localhost');
    if (url === null || !timingSafeEqual(digest(url.searchParams.get('token') ?? ''), digest(token)))
      return send(
        401,
        'text/plain',
        "Open the whole address that 'udrbd dashboard' has printed, with its token.\n",
      );
    if (request.method !== 'GET' && request.method !== 'HEAD')
      return send(405, 'text/plain', 'This page is read-only.\n');
    if (url.pathname === '/') return send(200, 'text/html', page);
    if (url.pathname !== '/state') return send(404, 'text/plain', 'There is no such page.\n');
    send(200, 'application/json', JSON.stringify(state(url.searchParams.get('resource') ?? '')));
  });
}
