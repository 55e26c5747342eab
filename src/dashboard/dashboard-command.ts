/** `udrbd dashboard`: what `udrbd status` knows, as a page that updates by itself. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import { type AddressInfo } from 'node:net';
import path from 'node:path';
import { Command } from 'commander';
import { errorText } from '../program/system-error';
import { programDirectory } from '../lab/lab-host';
import { type LabChoice } from '../lab/places';
import { say } from '../program/write-line';
import { withLabOptions } from '../status/status-command';
import { ClusterError, labOf, ownName, survey } from '../status/survey';
import { Watcher } from './watcher';

async function dashboard(options: LabChoice & { readonly port: string }): Promise<void> {
  if (!/^\d+$/.test(options.port) || Number(options.port) > 65535)
    throw new ClusterError(`--port takes a number from 0 to 65535, not '${options.port}'`);
  const isLab = labOf(options) !== undefined;
  // Each time anew: a lab gains and loses hosts.
  const watcher = new Watcher(() => survey(labOf(options)));
  await watcher.look();
  const page = fs.readFileSync(path.join(programDirectory(), '../dist/dashboard.html'), 'utf8');
  const token = randomBytes(24).toString('base64url');
  const { dashboardServer } = await import('./server');
  const server = dashboardServer(page, token, (resource) => watcher.state(resource));
  await once(server.listen(Number(options.port), '127.0.0.1'), 'listening').catch((error: unknown) => {
    throw new ClusterError(
      `cannot listen on port ${options.port}: ${errorText(error)}. Choose another with --port.`,
    );
  });
  const { port } = server.address() as AddressInfo;
  say(1, `Open http://127.0.0.1:${port}/?token=${token}`);
  if (!isLab)
    say(1, `From another machine, first run there: ssh -N -L ${port}:127.0.0.1:${port} ${ownName()}`);
  say(1, 'Ctrl-C ends the dashboard.');
  await watcher.watch();
}

export const dashboardCommand = (): Command =>
  withLabOptions(
    new Command('dashboard')
      .description('serve a read-only page of the whole cluster, on loopback')
      .option('--port <number>', 'TCP port; 0 takes a free one', '9944'),
  ).action(dashboard);
