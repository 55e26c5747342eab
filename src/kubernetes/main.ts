/** The program udrbd-node, which the Helm chart runs in its pods and on the nodes (docs/kubernetes.md). */
import fs from 'node:fs';
import { Command } from 'commander';
import { errorMessage } from '../program/system-error';
import { attend } from './container/attend';
import { loopList } from './container/loop-list';
import { provideTools } from './container/tools';
import { installHere, uninstallHere } from './node/install';
import { stopPods } from './node/stop-pods';
import { Installer } from './pod/installer';
import { serveStatus } from './pod/status-server';
import { uninstallEverywhere } from './pod/uninstall-hook';
import { say } from './node-facts';
import { scrubEachNight } from './pod/nightly-scrubs';

declare const __UDRBD_VERSION__: string | undefined;

const program = new Command('udrbd-node')
  .description('Puts udrbd on the nodes of a Kubernetes cluster, and its tools into containers.')
  .version(typeof __UDRBD_VERSION__ === 'string' ? __UDRBD_VERSION__ : 'unknown')
  .enablePositionalOptions();

program
  .command('serve')
  .description("install udrbd on this pod's node, keep it running, and serve readiness and metrics")
  .argument('<directory>', 'where releases are kept, the same path on the node and here')
  .argument('<uninstall-file>', "udrbd is removed from the node while this file says 'yes'")
  .argument('[settings...]', 'NAME=VALUE, for the environment of the daemon')
  .option('--scrub-every <days>', 'scrub and repair each resource so often; 0: never', Number, 30)
  .action(
    (
      directory: string,
      uninstallFile: string,
      settings: string[],
      { scrubEvery }: { scrubEvery: number },
    ) => {
      const installer = new Installer(directory, uninstallFile, settings);
      serveStatus(() => installer.status());
      const node = { resources: () => installer.resources(), udrbd: installer.udrbd.bind(installer), say };
      if (scrubEvery !== 0) void scrubEachNight(node, scrubEvery);
      return installer.run();
    },
  );
program
  .command('uninstall')
  .description('have the pods with these labels remove udrbd, unless any node has a resource')
  .argument('<selector>')
  .action(uninstallEverywhere);
program
  .command('tools')
  .description('copy the tools and Node into a volume, and wait until the node has a daemon')
  .argument('<directory>')
  .action(provideTools);

const internal = (usage: string): Command => program.command(usage, { hidden: true });
internal('install-here <directory> [settings...]').action(installHere);
internal('uninstall-here <directory>').action(uninstallHere);
internal('stop-pods').action(stopPods);
internal('loops').action(async () => void process.stdout.write(await loopList()));
internal('attend <command...>').option('--configures').option('--module').passThroughOptions().action(attend);

program.parseAsync().catch((error: unknown) => {
  fs.writeSync(2, `${errorMessage(error)}\n`);
  process.exit(1);
});
