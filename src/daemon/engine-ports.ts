import { pageSocketPath } from '../channel/page-line';
import { type Disks, type EnginePorts, type Log } from '../engine/ports';
import { readDiskIo } from './disk/disk-settings';
import { FileDisks } from './disk/file-disks';
import { type InputQueue } from './network/input-queue';
import { NodeDigests } from './digests/node-digests';
import { SecureRandom } from './digests/secure-random';
import { type NamespaceOf, TcpNetwork } from './network/tcp-network';
import { HandlerPrograms, ownHelper } from './handlers/handler-programs';
import { UsermodeHelpers } from './handlers/usermode-helpers';
import { type KeptDisks } from './restart/kept-disks';
import { type Services } from './supervisor/services';
import { hostMemory } from './process/memory-limit';

/**
 * What this machine offers to the engine. `helper`: the usermode helper program, or `disabled`;
 * `wrapDisks` may put something between the engine and its disks.
 */
export function enginePorts(
  queue: InputQueue,
  log: Log,
  helper: string,
  wrapDisks: (disks: Disks) => Disks,
  namespaceOf: NamespaceOf,
  runDirectory: string,
  services: Services,
  keptDisks: KeptDisks,
): EnginePorts & { readonly helpers: UsermodeHelpers; readonly files: FileDisks } {
  const files = new FileDisks(queue, log, readDiskIo(process.env), keptDisks);
  const handlers = new HandlerPrograms(ownHelper(runDirectory, process.env));
  const runHandler: HandlerPrograms['run'] = (program, command, resource, environment) =>
    services
      .runHandler(program, command, resource, environment)
      .catch((error: unknown) => handlers.notRun(command, resource, error));
  return {
    files,
    memory: hostMemory,
    scheduler: queue,
    random: new SecureRandom(),
    disks: wrapDisks(files),
    network: new TcpNetwork(queue, namespaceOf, { pageSocket: pageSocketPath(runDirectory), log }),
    digests: new NodeDigests(),
    helpers: new UsermodeHelpers(queue, helper, runHandler),
    log,
  };
}
