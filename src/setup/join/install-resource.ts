/** Puts the resource file and its certificates where drbdadm finds them, if they fit what this node has. */
import fs from 'node:fs';
import path from 'node:path';
import { loadConfig } from '../../config/load-config';
import { type Config } from '../../config/model';
import { toBytes } from '../../language/characters';
import { machineFiles } from '../../language/read-files';
import { besides } from '../cluster';
import { fileDifferences } from '../file-differences';
import { areEditsOfOneVersion, hasHistory, isHandEdited, isMadeFrom } from '../file-history';
import { managerFiles } from '../init/manager-files';
import { withoutHistory } from '../manager-history';
import {
  type ClusterFile,
  clusterOfText,
  errorsOf,
  installedFile,
  loadFile,
  mainConfigFile,
  readCluster,
  thisNodeName,
} from '../read-cluster';
import { SetupError } from '../../command/setup-error';
import { refuseSizeOption, refuseTwoPrimaries } from '../harmful-options';
import { type Joining } from './joining';
import { checkSafe, putFile, readIfThere, withCopies } from './put-file';
import { isSameResource } from './stamps';
import { adviceOnNumbers, takenNumbers } from '../init/free-numbers';

export interface Installation {
  readonly target: string;
  /** What that file says now. */
  readonly installed: ClusterFile | undefined;
  /** Contents by the place where they belong. */
  readonly files: ReadonlyMap<string, string | Buffer>;
}

/** `written`: as `init` writes that file. Unlike a resource file, it has no closing brace that would be missed. */
function whole(content: string | Buffer, file: string, written = ''): string | Buffer {
  const plain = (text: string): string => text.replace(/\s+/g, ' ').trim();
  const [found, all] = [plain(withoutHistory(content.toString())), plain(written)];
  if (found === all || !all.startsWith(found)) return content;
  throw new SetupError(
    `${file} is cut off: it lacks the end of what 'udrbd init' writes. Copy it again; or, if that is meant, end it with a comment.`,
  );
}

/** A file that `init` wrote next to the resource file. It need not be brought along once it is `installed`. */
export function companion(
  { file, cluster, companions }: Joining,
  suffix: string,
  installed: string,
): string | Buffer {
  const content = companions(suffix) ?? readIfThere(installed);
  if (content !== undefined) return whole(content, besides(file, suffix), managerFiles(cluster)[suffix]);
  throw new SetupError(
    file === '-'
      ? `this resource needs several files: copy all that 'udrbd init' wrote here, and name the .res file`
      : `${besides(file, suffix)} is missing: copy it here from where 'udrbd init' wrote it`,
  );
}

function refuseOtherResource(joining: Joining, target: string, installed: ClusterFile): void {
  const [{ cluster }, { name }] = [joining, installed.cluster];
  if (isSameResource(cluster, installed.cluster)) return;
  const isRelated =
    [joining.text, installed.text].every(hasHistory) &&
    (isMadeFrom(joining, installed) || isMadeFrom(installed, joining));
  if (name === cluster.name && isRelated)
    throw new SetupError(
      `the shared-secret was edited in this file or in ${target}. It marks the disks of ${name}: undo the edit. To replace it while ${name} runs: udrbd init --from ${name} --new-secret`,
    );
  throw new SetupError(
    `${target} differs from this file: it has another ${name === cluster.name ? 'shared-secret' : 'resource'}. ` +
      "Every node needs a copy of the same file, from one run of 'udrbd init'.\n" +
      `If the installed one is wrong, run 'udrbd remove --here ${name}' on this node, which keeps the data.`,
  );
}

/** The file was not made from the installed one, so it would undo somebody's change. */
function refuseStaleFile(joining: Joining, target: string, installed: ClusterFile): void {
  if (isMadeFrom(joining, installed)) return;
  if (joining.isByHand === true && areEditsOfOneVersion(joining, installed)) return;
  const [{ name, revision }, here] = [installed.cluster, joining.me.name];
  const undone = fileDifferences(installed, joining);
  const would =
    undone.length === 0
      ? ''
      : ` It would ${undone.slice(0, 4).join('; ')}${undone.length > 4 ? '; and more' : ''}.`;
  const redo = `udrbd init --from ${name} YOUR-OPTIONS && udrbd apply ${name}.res`;
  if (isHandEdited(installed))
    throw new SetupError(
      `${target} was edited by hand, and this file was not made from it.${would}\n` +
        `To keep the edit, run 'udrbd apply ${name}' on ${here}, and then make your change again. To drop it, copy another node's file over that one.`,
    );
  const state = revision > joining.cluster.revision ? 'newer' : 'another change';
  throw new SetupError(
    `${target} is ${state} (revision ${revision}), and this file (revision ${joining.cluster.revision}) was not made from it.${would}\n` +
      `Make your change again, on ${here}: ${redo}`,
  );
}

/** The configuration of this node as it will be. */
function withNewFile({ cluster, text, taken = [] }: Joining, target: string): Config {
  const main = toBytes(mainConfigFile());
  const name = toBytes(target);
  const hasMain = fs.existsSync(mainConfigFile()) && main !== name;
  const loaded = loadConfig({
    configFile: hasMain ? main : name,
    ...(hasMain && { filesToExclude: fs.existsSync(target) ? [name] : [], filesToTest: [name] }),
    nodeName: thisNodeName(),
    inherit: true,
    reader: {
      ...machineFiles,
      read: (file) => (file === name ? { kind: 'text', text: toBytes(text) } : machineFiles.read(file)),
    },
  });
  const errors = errorsOf(loaded);
  if (errors === undefined) return loaded.config;
  throw new SetupError(
    `${cluster.name} does not fit the configuration of this node:\n${errors}\n` +
      adviceOnNumbers(cluster.name, [...taken, takenNumbers(loadFile(mainConfigFile()).config.resources)]),
  );
}

/** Changes nothing. */
export function planInstallation(joining: Joining): Installation {
  const { cluster, me, text } = joining;
  const target = installedFile(cluster.name);
  checkSafe(mainConfigFile(), ...withCopies(target));
  const installed = fs.existsSync(target) ? readCluster(target) : undefined;
  if (installed !== undefined) {
    refuseOtherResource(joining, target, installed);
    refuseStaleFile(joining, target, installed);
    refuseSizeOption(clusterOfText(text, cluster.name), installed);
  }
  refuseTwoPrimaries(cluster, withNewFile(joining, target).resources);
  const { tls } = cluster;
  const certificates: readonly (readonly [suffix: string, place: string])[] =
    tls === undefined
      ? []
      : [
          ['.ca.pem', tls.authority],
          [`.node-${me.name}.pem`, tls.certificate],
          [`.node-${me.name}.key`, tls.key],
        ];
  const files = new Map<string, string | Buffer>(
    certificates.map(([suffix, place]) => [place, companion(joining, suffix, place)]),
  );
  checkSafe(...[...files.keys()].flatMap(withCopies));
  return { target, installed, files: files.set(target, text) };
}

export const includeLine = (main: string, target: string): string =>
  `\ninclude "${path.relative(path.dirname(main), target)}";\n`;

export const isIncluded = (target: string): boolean =>
  loadFile(mainConfigFile()).config.files.includes(machineFiles.canonicalName(toBytes(target)));

export function install({ target, files }: Installation): void {
  for (const [place, content] of files) putFile(place, content);
  const main = mainConfigFile();
  if (isIncluded(target)) return;
  const before = readIfThere(main);
  if (before === undefined) putFile(main, 'include "drbd.d/*.res";\n', 0o644);
  else {
    const line = includeLine(main, target);
    putFile(main, Buffer.concat([before, Buffer.from(line)]), fs.statSync(main).mode & 0o777);
  }
}
