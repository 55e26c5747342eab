/** Where the metrics are served: UDRBD_METRICS. */
import { ControlError } from '../program/control-error';
import { type Environment } from '../host-files/run-directory';

/** `socket`: `metrics.sock` in the run directory. */
export type MetricsPlace = 'socket' | { readonly host: string; readonly port: number };

/** `socket` or `HOST:PORT`, an IPv6 host in brackets; undefined: nobody asked for metrics. Throws ControlError. */
export function readMetricsPlace(env: Environment, variable = 'UDRBD_METRICS'): MetricsPlace | undefined {
  const text = env[variable];
  if (!text || text === 'socket') return text ? 'socket' : undefined;
  const match = /^(?:\[(.+)\]|([^:]+)):(\d{1,5})$/.exec(text);
  const port = Number(match?.[3]);
  if (match === null || port < 1 || port > 65535)
    throw new ControlError('run-directory', `${variable} is neither 'socket' nor HOST:PORT: ${text}`);
  return { host: match[1] ?? match[2] ?? '', port };
}
