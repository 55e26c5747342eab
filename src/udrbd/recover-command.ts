/**
 * `udrbd recover`: a resource from its backup alone, on new machines. It is first set up bare, so that no service starts on
 * the empty volume and no backup is taken of it. After the restore, it is set up again as it was.
 */
import fs from 'node:fs';
import path from 'node:path';
import { Command } from 'commander';
import { type Description, originOf } from '../backup/description';
import { describeBackup, restoreIntoNew } from '../backup/restore/restore-command';
import { confirmPlan, type PlanLines, type PlanOptions } from '../command/confirm-plan';
import { insist } from '../command/programs';
import { SetupError } from '../command/setup-error';
import { sameHost } from '../config/host-names';
import { programDirectory } from '../lab/lab-host';
import { exitOf, runNow, startProgram } from '../program/run-to-end';
import { say } from '../program/write-line';
import { type Cluster, diskfulNodes, listed } from '../setup/cluster';
import { sealed } from '../setup/file-history';
import { repeated } from '../setup/init/init-command';
import { newSecret } from '../setup/init/plan-cluster';
import {
  type ClusterFile,
  clusterOfText,
  installedFile,
  readCluster,
  thisNodeName,
} from '../setup/read-cluster';

interface RecoverOptions extends PlanOptions {
  readonly node?: readonly string[];
  readonly tiebreaker?: readonly string[];
  readonly disk?: readonly string[];
}

const BARE = {
  mount: undefined,
  filesystem: undefined,
  address: undefined,
  services: [],
  manager: undefined,
  backup: undefined,
} as const;

const udrbd = (...words: readonly string[]): string[] => [
  process.execPath,
  path.join(programDirectory(), 'udrbd'),
  ...words,
];

async function step(...words: readonly string[]): Promise<void> {
  const problem = await exitOf(startProgram(udrbd(...words), { stdio: 'inherit' }));
  if (problem !== undefined) throw new SetupError(`'udrbd ${words.join(' ')}' ${problem}`);
}

/** With a new secret, which also gives it a new identity: a node of the lost cluster that returns is not let in. */
function storedFile(name: string, { resource, resourceFile }: Description, given: string): ClusterFile {
  if (resource !== name) throw new SetupError(`${given} is a backup of ${resource}, not of ${name}`);
  if (resourceFile === undefined)
    throw new SetupError(
      `this backup has no file of 'udrbd init': ${name} was configured by hand, or the backup is from before 0.4. Create ${name} yourself, and run 'udrbd restore'`,
    );
  const text = resourceFile
    .replace(/^.*#\W*udrbd:\W*(notify|identity)\b.*\n/gm, '')
    .replaceAll('"(removed)"', `"${newSecret()}"`);
  return clusterOfText(text, `the file in ${given}`);
}

/** `init` makes the certificates and the manager's files again, and applies the new addresses and disks. */
function writeFiles(
  folder: string,
  { text }: ClusterFile,
  cluster: Cluster,
  options: RecoverOptions,
): string {
  fs.mkdirSync(folder, { mode: 0o700 });
  const [from, output] = [path.join(folder, 'from-backup'), path.join(folder, `${cluster.name}.res`)];
  fs.writeFileSync(from, sealed(text, cluster), { mode: 0o600 });
  const changes = (['node', 'tiebreaker', 'disk'] as const).flatMap((key) =>
    (options[key] ?? []).map((value) => `--${key}=${value}`),
  );
  const { exitCode, stderr } = runNow(
    udrbd(
      'init',
      `--from=${from}`,
      `--output=${output}`,
      ...changes,
      ...(cluster.tls ? ['--new-certificates'] : []),
    ),
  );
  if (exitCode !== 0) throw new SetupError(stderr.trim().replace(/^udrbd: /, ''));
  fs.rmSync(from);
  return output;
}

function planOf(cluster: Cluster, description: Description): PlanLines {
  const { name, nodes, mount, manager, services } = cluster;
  const uses = [
    ...(mount === undefined ? [] : [`mount it on ${mount}`]),
    ...(manager === undefined ? [] : [`let ${manager} run ${listed([name, ...services])}`]),
    ...(typeof cluster.backup === 'string' ? [`continue the nightly backups into ${cluster.backup}`] : []),
  ];
  return [
    ...nodes.map(
      ({ name: node, address, disk }) =>
        [
          node,
          {
            text: `create ${name} at ${address}, ${disk === undefined ? 'as a tiebreaker' : `on ${disk}, which must be empty`}`,
          },
        ] as const,
    ),
    ...[`restore the backup of ${originOf(description)}`, ...uses].map((text) => ['all', { text }] as const),
  ];
}

async function carryOut(name: string, given: string, [bare, full]: readonly [string, string]): Promise<void> {
  const advising = (advice: string) => (error: unknown) => {
    throw error instanceof SetupError ? new SetupError(`${error.message}\n${advice}`) : error;
  };
  const restore = async (): Promise<void> => {
    await step('apply', '--yes', bare);
    await insist('drbdadm', 'primary', name);
    await restoreIntoNew(name, given);
  };
  await restore().catch(advising(`Before you try again, run: udrbd remove --delete-data ${bare}`));
  const use = async (): Promise<void> => {
    await step('remove', '--yes', bare);
    await step('apply', '--yes', full);
  };
  await use().catch(
    advising(
      `The data are restored. To finish, run 'udrbd remove ${bare}' if that has not ended, and then: udrbd apply ${full}`,
    ),
  );
}

async function recover(name: string, given: string, options: RecoverOptions): Promise<void> {
  if (given === '-') throw new SetupError('the backup is read twice: save standard input to a file first');
  if (fs.existsSync(installedFile(name)))
    throw new SetupError(
      `this node has ${name} already. To overwrite its data with the backup, use 'udrbd restore'`,
    );
  const description = await describeBackup(name, given);
  const stored = storedFile(name, description, given);
  const folder = fs.mkdtempSync(`${name}-recovered-`);
  let isKept = false;
  try {
    const full = writeFiles(path.join(folder, 'full'), stored, stored.cluster, options);
    const bare = writeFiles(path.join(folder, 'bare'), stored, { ...stored.cluster, ...BARE }, options);
    const { cluster } = readCluster(full);
    const disks = diskfulNodes(cluster).map((node) => node.name);
    if (!disks.some((node) => sameHost(node, thisNodeName())))
      throw new SetupError(
        `run this on a node with a disk: ${listed(disks)}. This machine is called ${thisNodeName()}`,
      );
    const warnings = description.resourceFile?.includes('udrbd: notify')
      ? [
          `the backup does not have the target of --notify. Set it again with 'udrbd init --from ${name} --notify TARGET'.`,
        ]
      : [];
    if (!(await confirmPlan(planOf(cluster, description), warnings, options))) return;
    isKept = true;
    await carryOut(name, given, [bare, full]);
    fs.rmSync(path.dirname(bare), { recursive: true });
    say(1, `${name} is recovered. The files of 'udrbd init' are in ${path.dirname(full)}.`);
  } finally {
    if (!isKept) fs.rmSync(folder, { recursive: true });
  }
}

export const recoverCommand = (): Command =>
  new Command('recover')
    .description(
      'after all nodes are lost: create a resource again from its backup, over ssh, and restore it',
    )
    .argument('<resource>')
    .argument(
      '<backup>',
      'a chain or one of its points, an image, an archive, or restic:REPOSITORY[#SNAPSHOT]',
    )
    .addOption(repeated('--node <host=address>', 'the new address of a node with a disk'))
    .addOption(repeated('--tiebreaker <host=address>', 'the new address of a tiebreaker'))
    .addOption(repeated('--disk <host=path>', 'the new disk of a node'))
    .option('--dry-run', 'only show the plan')
    .option('--yes', 'do not ask')
    .action(recover);
