/** `udrbd init`: writes a resource file and what belongs to it. It touches no node. */
import fs from 'node:fs';
import path from 'node:path';
import { Command, Option } from 'commander';
import { sameHost } from '../../config/host-names';
import { shellWord } from '../../program/shell';
import { errorText } from '../../program/system-error';
import { say } from '../../program/write-line';
import { parseSize } from '../../lab/size-text';
import {
  besides,
  type Cluster,
  diskfulNodes,
  endpoint,
  FILESYSTEMS,
  listed,
  MANAGERS,
  resourceFolder,
  TIMEOUTS,
} from '../cluster';
import { fileDifferences } from '../file-differences';
import { asRevision, isHandEdited, isMadeFrom, sealed } from '../file-history';
import { checkSafe, putFile, readIfThere, withCopies } from '../join/put-file';
import { isSameResource } from '../join/stamps';
import { defaultLogBytes, logBytesFor, logWarning } from '../log-size';
import { isFromInit } from '../join-notes';
import { asVersion } from '../manager-history';
import {
  type ClusterFile,
  clusterOfText,
  diskOptionValues,
  fileOrInstalled,
  installedFile,
  mainConfigFile,
  readCluster,
  thisNodeName,
} from '../read-cluster';
import { SetupError } from '../../command/setup-error';
import { refuseSizeOption, refuseTwoPrimaries } from '../harmful-options';
import { lackOfRoom, sparseWarning } from '../sparse-files';
import { stableName } from '../stable-names';
import { type InitArguments } from './arguments';
import { askMissing } from './ask-missing';
import { AUTHORITY_KEY, certificates } from './certificates';
import { withCluster, withOption, withTimeouts } from './edit-resource-file';
import { freeNumbers } from './free-numbers';
import { changedManagerFiles } from './manager-files';
import { changedCluster, newCluster, onSameNodes } from './plan-cluster';
import { PEER_IS_UNREACHABLE, resourceFile, TWO_NODES } from './resource-file';

function formerFile(file: string): ClusterFile {
  const former = readCluster(file);
  // As apply would make of its edits, whether it has done so or will.
  if (isFromInit(former.text)) return asRevision(former);
  throw new SetupError(
    `${file} was not written by 'udrbd init'. Change it by hand, and run 'udrbd apply ${shellWord(file)}'.`,
  );
}

/** A change may replace an earlier version of its resource, and a rival one that has come too late. */
function checkReplaceable(output: string, former: ClusterFile): void {
  if (!fs.existsSync(output)) return;
  const [word, { name, revision }] = [shellWord(output), former.cluster];
  const refuse = (why: string): never => {
    throw new SetupError(`cannot write ${output}: ${why}`);
  };
  if (fs.realpathSync(output) === path.resolve(installedFile(name)))
    refuse("it is the installed file, which 'udrbd apply' replaces. Give --output FILE in another folder.");
  checkSafe(output);
  const present = readCluster(output);
  if (!isSameResource(present.cluster, former.cluster))
    refuse('it describes another resource. Choose another place with --output FILE.');
  if (isMadeFrom(former, present) || (present.cluster.revision <= revision && !isHandEdited(present))) return;
  refuse(
    [
      `it has changes that revision ${revision} lacks: ${fileDifferences(former, present).join('; ') || 'a later revision'}`,
      `  to make them first:  udrbd apply ${word}`,
      `  to add to them:      udrbd init --from ${word} ...`,
      `  to drop them:        rm ${word}`,
    ].join('\n'),
  );
}

/** The former files are kept as FILE.old. The resource file comes last. */
function replace(files: ReadonlyMap<string, string>): void {
  checkSafe(...[...files.keys()].flatMap(withCopies));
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
  checkSafe(...[...files.keys()].slice(1));
  for (const [file, text] of files) {
    try {
      fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o755 });
      if (fs.lstatSync(file, { throwIfNoEntry: false }) !== undefined)
        throw new SetupError(
          "it exists, and init overwrites nothing. To change that resource: 'udrbd init --from FILE'. For a new one, delete the file or give --output FILE.",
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
  if (diskfulNodes(cluster).length === 1)
    say(1, '\nWarning: only one disk is left. Add another with --node HOST=ADDRESS.');
  else if (cluster.nodes.length < 3)
    say(1, `\n${TWO_NODES.join('\n')}\nAdd it with --tiebreaker HOST=ADDRESS.`);
  if (cluster.manager === 'pacemaker') say(1, 'Corosync uses UDP port 5405.');
  if (cluster.tls !== undefined)
    say(1, `Keep ${besides(output, AUTHORITY_KEY)} here: only adding a node needs it.`);
  const stem = shellWord(besides(output, '.'));
  const copied =
    files.length === 1
      ? shellWord(output)
      : `${output.endsWith('.res') ? '' : `${shellWord(output)} `}${stem}*`;
  const { disk } = cluster.nodes.find(({ name }) => sameHost(name, thisNodeName())) ?? first ?? {};
  const warning = disk && (lackOfRoom(cluster, disk) ?? sparseWarning(disk, cluster.size));
  if (warning !== undefined) say(1, `\nWarning: on this machine, ${warning}`);
  say(1, `\nNext, as root:\n    udrbd apply ${shellWord(output)}`);
  say(
    1,
    `Without ssh, copy ${copied} to ${listed(cluster.nodes.map(({ name }) => name))}, and run on each, as root:`,
  );
  say(1, `    udrbd join ${shellWord(path.basename(output))}`);
}

function extentsOf(text: string, { name }: Cluster): number {
  const values = diskOptionValues(clusterOfText(text, `the new file of ${name}`), 'al-extents');
  return Math.max(0, ...values.map((value) => parseSize(value) ?? 0));
}

function withOptions(text: string, { option = [] }: InitArguments, cluster: Cluster): string {
  // Under a policy of the user's, init's handler would claim a fencing that has not happened.
  const hasOwnPolicy = option.some((one) => /^(\w+\.)?fencing=/.test(one));
  const removals = hasOwnPolicy && text.includes(`"${PEER_IS_UNREACHABLE}"`) ? ['fence-peer='] : [];
  return [...removals, ...option].reduce((all, one) => withOption(all, one, cluster), text);
}

/** A new resource gets the activity log that its al-extents need, whether init or `--option` has set them. */
function withLog(cluster: Cluster, given: InitArguments): Cluster {
  const draft = { ...cluster, logBytes: defaultLogBytes(cluster) };
  const extents = extentsOf(withOptions(resourceFile(draft), given, draft), draft);
  return { ...cluster, logBytes: logBytesFor(extents) };
}

/** Refuses what drbdadm would, and a file whose edits keep the change from having its effect. */
function textOf(cluster: Cluster, given: InitArguments, former: ClusterFile | undefined): string {
  let text = former === undefined ? resourceFile(cluster) : withCluster(former, cluster);
  if (given.timeouts !== undefined) text = withTimeouts(text, cluster);
  text = withOptions(text, given, cluster);
  const isResized = former !== undefined && given.size !== undefined;
  const warning = logWarning(cluster, extentsOf(text, cluster), isResized);
  if (warning !== undefined) say(2, `udrbd: warning: ${warning}`);
  text = sealed(text, cluster, former);
  const found = clusterOfText(text, `the new file of ${cluster.name}`);
  refuseSizeOption(found, former && clusterOfText(former.text, cluster.name));
  refuseTwoPrimaries(cluster, [found.resource]);
  const outline = ({ nodes, tls, secret }: Cluster): string =>
    JSON.stringify([
      nodes.map((node) => [node.name, node.id, endpoint(node), node.disk]).sort(),
      tls?.key,
      secret,
    ]);
  if (outline(found.cluster) === outline(cluster)) return text;
  throw new SetupError(
    `the edits in ${given.from} override this change. Make it by hand there, and run 'udrbd apply' with that file.`,
  );
}

/** Only the disk of this machine can be looked at. `apply` does the same for the others. */
function withStableDisk(cluster: Cluster, former: Cluster | undefined): Cluster {
  const nodes = cluster.nodes.map((node) => {
    const isNew = former?.nodes.find(({ id }) => id === node.id)?.disk !== node.disk;
    const disk = isNew && sameHost(node.name, thisNodeName()) ? stableName(node.disk) : undefined;
    if (disk !== undefined)
      say(2, `udrbd: ${node.disk} of ${node.name} is written as ${disk}, which stays the same after a boot.`);
    return disk === undefined ? node : { ...node, disk };
  });
  return { ...cluster, nodes };
}

async function init(typed: InitArguments): Promise<void> {
  const given = await askMissing(typed);
  const folder = path.resolve(path.dirname(given.output ?? '.'));
  const from = given.from === undefined ? undefined : fileOrInstalled(given.from);
  const model = from === undefined || given.name === undefined ? undefined : readCluster(from).cluster;
  const isChange = from !== undefined && (given.name === undefined || given.name === model?.name);
  if (!isChange && given.newCertificates === true)
    throw new SetupError('--new-certificates needs --from FILE');
  if (!isChange && given.newSecret === true) throw new SetupError('--new-secret needs --from FILE');
  const former = isChange ? formerFile(from) : undefined;
  const place = resourceFolder(mainConfigFile());
  const planned =
    former === undefined
      ? withLog(
          newCluster(model ? onSameNodes(given, model) : given, await freeNumbers(folder, from), place),
          given,
        )
      : changedCluster(given, former.cluster, place);
  const cluster = withStableDisk(planned, former?.cluster);
  const text = textOf(cluster, given, former);
  const output = given.output ?? `${cluster.name}.res`;
  const authority = isChange && former?.cluster.tls ? authorityPlace(given, from, output) : undefined;
  const formerCompanion = (suffix: string): string | undefined => {
    const content = isChange && from !== '-' ? readIfThere(besides(from, suffix)) : undefined;
    return content && asVersion(content.toString());
  };
  const ofManager = Object.entries(
    changedManagerFiles(cluster, formerCompanion, given.timeouts, former?.cluster),
  );
  const others = {
    ...Object.fromEntries(ofManager.map(([suffix, content]) => [suffix, asVersion(content)])),
    ...(cluster.tls && certificates(cluster, authority)),
  };
  if (output === '-') {
    if (Object.keys(others).length > 0)
      throw new SetupError('--tls and --manager write several files: give --output FILE');
    return say(1, text.trimEnd());
  }
  const files = new Map([[output, text]]);
  for (const [suffix, content] of Object.entries(others)) files.set(besides(output, suffix), content);
  if (former !== undefined) checkReplaceable(output, former);
  if (former !== undefined && [...files.keys()].some((file) => fs.existsSync(file))) replace(files);
  else writeNew(files);
  tellNextSteps(cluster, output, [...files.keys()]);
}

export const repeated = (flags: string, description: string): Option =>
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
    .option(
      '--size <size>',
      'join makes the disk as a file of this size, such as 10G, and reserves its space',
    )
    .option('--thin', 'make that file sparse instead: it takes space only as it is written to')
    .option('--mount <folder>', 'join makes a file system and mounts it there')
    .addOption(
      new Option('--filesystem <type>', 'the type of that file system (default: ext4)').choices(FILESYSTEMS),
    )
    .option(
      '--address <address[/prefix]>',
      'a floating IP address that moves with the Primary; needs a manager',
    )
    .addOption(
      new Option('--manager <name>', 'the cluster manager that fails over when a node is lost').choices(
        MANAGERS,
      ),
    )
    .addOption(
      new Option(
        '--timeouts <length>',
        'a silent node is given up after 3 to 4 seconds (the default with --manager), or after 15 for a bad network',
      ).choices(TIMEOUTS),
    )
    .addOption(repeated('--service <unit>', 'a systemd service that runs on the Primary'))
    .addOption(
      repeated(
        '--option <name=value>',
        'an option of drbd.conf, such as max-buffers=8000; NAME= takes it out',
      ),
    )
    .option(
      '--tls',
      'encrypt with certificates in place of the shared secret; creates them and their authority',
    )
    .option('--scrub', "turn on a systemd timer that runs 'udrbd scrub' every 30 days (the default)")
    .option('--no-scrub', 'turn it off')
    .option(
      '--backup <place>',
      'turn on a systemd timer for a backup each night: into a folder, or encrypted into restic:REPOSITORY',
    )
    .option('--no-backup', 'with --from: turn it off')
    .option(
      '--notify <target>',
      'report when a problem begins and ends: to a mail address, a webhook or a command',
    )
    .option('--no-notify', 'with --from: turn that off')
    .option('--minor <number>', 'minor number, the N of /dev/drbdN (default: the first free one)')
    .option('--port <number>', 'TCP port (default: the first free one from 7789)')
    .option(
      '--from <file>',
      'start from this file of an earlier init, or installed resource: to change it, or for another resource on its nodes',
    )
    .option('--new-secret', 'with --from: replace the shared secret; the resource stays in use')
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
