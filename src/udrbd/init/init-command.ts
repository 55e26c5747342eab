/** `udrbd init`: writes a resource file and what belongs to it. It touches no node. */
import fs from 'node:fs';
import path from 'node:path';
import { Command, Option } from 'commander';
import { sameHost } from '../../config/host-names';
import { errorText } from '../../control/program/system-error';
import { say } from '../../lab/say';
import { besides, type Cluster, listed, MANAGERS, resourceFolder } from '../cluster';
import { putFile, readIfThere } from '../join/put-file';
import { isEdited, isFromInit } from '../join-notes';
import { fileOrInstalled, installedFile, mainConfigFile, readCluster, thisNodeName } from '../read-cluster';
import { SetupError } from '../setup-error';
import { shellWord } from '../shell-word';
import { sparseWarning } from '../sparse-files';
import { type InitArguments } from './arguments';
import { askMissing } from './ask-missing';
import { AUTHORITY_KEY, certificates } from './certificates';
import { freeNumbers } from './free-numbers';
import { managerFiles } from './manager-files';
import { changedCluster, newCluster, onSameNodes } from './plan-cluster';
import { resourceFile, TWO_NODES } from './resource-file';

function formerCluster(file: string): Cluster {
  const { cluster, text } = readCluster(file);
  if (isFromInit(text) && !isEdited(text)) return cluster;
  throw new SetupError(
    `${file} is not as 'udrbd init' wrote it, and --from would lose the edits. Change it by hand, and join with it on each node.`,
  );
}

/** An unedited file of this resource that is no newer than the one to change: nothing is lost with it. */
function isOutdated(output: string, former: Cluster): boolean {
  if (
    output === '-' ||
    !fs.existsSync(output) ||
    fs.realpathSync(output) === path.resolve(installedFile(former.name))
  )
    return false;
  const { cluster, text } = readCluster(output);
  return cluster.secret === former.secret && cluster.revision <= former.revision && !isEdited(text);
}

/** The files of the managers may have been edited, which no checksum tells: the former ones are kept as FILE.old. */
function replace(files: ReadonlyMap<string, string>): void {
  for (const [file, text] of [...files].reverse()) putFile(file, text);
}

/** The resource file next to which the key of the authority lies; undefined if a new authority is needed. */
function authorityPlace(given: InitArguments, from: string, output: string): string | undefined {
  if (given.newCertificates === true) return undefined;
  if (from === given.from) return from;
  const [installed, beside] = [from, output].map((file) => readIfThere(besides(file, '.ca.pem'))?.toString());
  return installed === beside && fs.existsSync(besides(output, AUTHORITY_KEY)) ? output : undefined;
}

/** All or none, for the owner alone. */
function writeNew(files: ReadonlyMap<string, string>): void {
  const made: string[] = [];
  for (const [file, text] of files) {
    try {
      fs.mkdirSync(path.dirname(file), { recursive: true });
      if (fs.lstatSync(file, { throwIfNoEntry: false }) !== undefined)
        throw new SetupError(
          'it exists, and init overwrites nothing. Choose another place with --output FILE',
        );
      const fd = fs.openSync(file, 'wx', 0o600);
      made.push(file);
      fs.writeFileSync(fd, text);
      fs.closeSync(fd);
    } catch (error) {
      for (const each of made) fs.rmSync(each);
      throw new SetupError(
        `cannot write ${file}: ${error instanceof SetupError ? error.message : errorText(error)}`,
      );
    }
  }
}

function tellNextSteps(cluster: Cluster, output: string, files: readonly string[]): void {
  const [first] = cluster.nodes;
  say(1, `Wrote ${listed(files)}: /dev/drbd${first?.minor}, TCP port ${first?.port}.`);
  if (cluster.nodes.length < 3) say(1, `\n${TWO_NODES.join('\n')}\nAdd it with --tiebreaker HOST=ADDRESS.`);
  if (cluster.manager === 'pacemaker') say(1, 'Corosync uses UDP port 5405.');
  if (cluster.tls !== undefined)
    say(1, `Keep ${besides(output, AUTHORITY_KEY)} here: only adding a node needs it.`);
  const stem = shellWord(besides(output, '.'));
  const copied =
    files.length === 1
      ? shellWord(output)
      : `${output.endsWith('.res') ? '' : `${shellWord(output)} `}${stem}*`;
  const { disk } = cluster.nodes.find(({ name }) => sameHost(name, thisNodeName())) ?? first ?? {};
  const warning = disk === undefined ? undefined : sparseWarning(disk, cluster.size);
  if (warning !== undefined) say(1, `\nWarning: on this machine, ${warning}`);
  say(1, `\nNext, as root:\n    udrbd apply ${shellWord(output)}`);
  say(
    1,
    `Without ssh, copy ${copied} to ${listed(cluster.nodes.map(({ name }) => name))}, and run on each, as root:`,
  );
  say(1, `    udrbd join ${shellWord(path.basename(output))}`);
}

async function init(typed: InitArguments): Promise<void> {
  const given = await askMissing(typed);
  const folder = path.resolve(path.dirname(given.output ?? '.'));
  const from = given.from === undefined ? undefined : fileOrInstalled(given.from);
  const model = from === undefined || given.name === undefined ? undefined : readCluster(from).cluster;
  const isChange = from !== undefined && (given.name === undefined || given.name === model?.name);
  if (!isChange && given.newCertificates === true)
    throw new SetupError('--new-certificates needs --from FILE');
  const former = isChange ? formerCluster(from) : undefined;
  const cluster =
    former === undefined
      ? newCluster(
          model ? onSameNodes(given, model) : given,
          await freeNumbers(folder, from),
          resourceFolder(mainConfigFile()),
        )
      : changedCluster(given, former);
  const output = given.output ?? `${cluster.name}.res`;
  const authority = isChange && cluster.tls !== undefined ? authorityPlace(given, from, output) : undefined;
  const others = { ...managerFiles(cluster), ...(cluster.tls && certificates(cluster, authority)) };
  if (output === '-') {
    if (Object.keys(others).length > 0)
      throw new SetupError('--tls and --manager write several files: give --output FILE');
    return say(1, resourceFile(cluster).trimEnd());
  }
  const files = new Map([[output, resourceFile(cluster)]]);
  for (const [suffix, text] of Object.entries(others)) files.set(besides(output, suffix), text);
  if (former !== undefined && isOutdated(output, former)) replace(files);
  else writeNew(files);
  tellNextSteps(cluster, output, [...files.keys()]);
}

const repeated = (flags: string, description: string): Option =>
  new Option(flags, description).argParser((value, values: readonly string[] = []) => [...values, value]);

export function initCommand(): Command {
  return new Command('init')
    .description("write the configuration of a replicated disk, for 'udrbd apply'")
    .argument('[name]', 'name of the resource, such as r0')
    .addOption(
      repeated('--node <host=address>', "a node with a disk, by its 'uname -n' and IP address; two or more"),
    )
    .addOption(repeated('--tiebreaker <host=address>', 'a diskless node that only counts for quorum'))
    .addOption(
      repeated('--disk <[host=]path>', 'block device or file that holds the data, on every node or on one'),
    )
    .option('--size <size>', 'join makes the disk as a sparse file of this size, such as 10G')
    .option('--mount <folder>', 'join makes an ext4 file system and mounts it there')
    .addOption(
      new Option('--manager <name>', 'the cluster manager that fails over when a node is lost').choices(
        MANAGERS,
      ),
    )
    .addOption(repeated('--service <unit>', 'a systemd service that runs on the Primary'))
    .option('--tls', 'encrypt replication; creates a certificate authority and certificates')
    .option('--scrub', "turn on a systemd timer that runs 'udrbd scrub' every 30 days")
    .option('--no-scrub', 'with --from: turn it off')
    .option('--minor <number>', 'minor number, the N of /dev/drbdN (default: the first free one)')
    .option('--port <number>', 'TCP port (default: the first free one from 7789)')
    .option(
      '--from <file>',
      'start from this file of an earlier init, or installed resource: to change it, or for another resource on its nodes',
    )
    .option('--new-certificates', 'with --from: replace the certificate authority and all certificates')
    .addOption(repeated('--remove <host>', 'with --from: a node that is gone for good'))
    .option('--output <file>', 'the file to write, or - for standard output (default: NAME.res)')
    .addHelpText(
      'after',
      '\nExample:\n  udrbd init r0 --node n1=10.0.0.1 --node n2=10.0.0.2 --tiebreaker n3=10.0.0.3 \\\n    --disk /var/lib/r0.img --size 10G --mount /srv',
    )
    .action((name: string | undefined, options: Partial<InitArguments>) =>
      init({ node: [], tiebreaker: [], disk: [], service: [], remove: [], ...options, name }),
    );
}
