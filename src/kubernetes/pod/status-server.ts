/** The pod's port: /ready for the kubelet, /metrics for Prometheus, /status for the uninstall hook. It changes nothing. */
import http from 'node:http';
import { socketPath } from '../../host-files/run-directory';
import { RUN_DIRECTORY } from '../node-facts';

export const STATUS_PORT = 9942;

export interface NodeStatus {
  readonly stage: 'installing' | 'installed' | 'removed';
  /** Why the last step failed. */
  readonly problem: string | undefined;
  /** Whether there is a daemon, and a connection to it. */
  readonly answers: boolean;
  /** Undefined: there is a daemon that does not tell. */
  readonly resources: readonly string[] | undefined;
}

const isReady = ({ stage, answers, resources }: NodeStatus): boolean =>
  stage === 'installed' && answers && resources !== undefined;

function passMetrics(request: http.IncomingMessage, response: http.ServerResponse): void {
  const daemon = { socketPath: socketPath(RUN_DIRECTORY, 'metrics.sock'), path: '/metrics', agent: false };
  const fail = (): unknown =>
    response.headersSent ? response.destroy() : response.writeHead(503).end('The daemon does not answer.\n');
  const asked = http.get(daemon, (answer) =>
    answer.on('error', fail).pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
  );
  asked.on('error', fail);
  request.socket.once('close', () => asked.destroy());
}

export function serveStatus(status: () => Promise<NodeStatus>): void {
  const answer = async (request: http.IncomingMessage, response: http.ServerResponse): Promise<unknown> => {
    const page = request.url?.split('?')[0];
    if (page === '/metrics') return passMetrics(request, response);
    if (page !== '/ready' && page !== '/status') return response.writeHead(404).end();
    const now = await status();
    return response.writeHead(page === '/status' || isReady(now) ? 200 : 503).end(`${JSON.stringify(now)}\n`);
  };
  http.createServer((request, response) => void answer(request, response)).listen(STATUS_PORT);
}
