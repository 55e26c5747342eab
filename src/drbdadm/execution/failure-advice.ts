/** What to do about a back end's complaint: it knows devices and numbers, drbdadm knows what is configured. */
import { NOT_CREATED } from '../../diagnosis/missing-block-device';
import { type CallResult, type InProcessTool, runInProcess, type RunSettings } from '../back-ends/back-ends';
import { type BackEndCall } from '../planning/plan';
import { type TextOutput } from '../text-output';

type World = Parameters<typeof runInProcess>[3];

const notUp = /Failure: \(158\)|^\S+: (No such|Unknown) resource$/m;
const unknownMinor = /Failure: \(127\)/;
const noMetaData = /^No valid meta data found$/m;
const otherNodeId = /ambiguous node id: meta-data: (\d+), config: (\d+)/;

/** Some commands of drbdmeta, as those of the real one, say nothing where they find no meta-data. */
const NO_META_DATA = 255;

const foundNoMetaData = (tool: BackEndCall['tool'], complaint: string, code: number): boolean =>
  noMetaData.test(complaint) || (tool === 'drbdmeta' && code === NO_META_DATA && complaint === '');

/** The line below a complaint; undefined: it says all that is known. */
export function failureAdvice(
  { tool, resource, words }: BackEndCall,
  complaint: string,
  code: number,
): string | undefined {
  const nodeIds = otherNodeId.exec(complaint);
  if (nodeIds !== null) {
    const [, stored = '', configured = ''] = nodeIds;
    return (
      `the meta-data on this disk are valid, but belong to node-id ${stored}: write 'node-id ${stored};' for this host ` +
      `again,\n  or keep ${configured} and change the meta-data to match (drbdadm dump-md, drbdmeta restore-md): write 'node-id ${configured};' in\n  the dump, and swap the numbers of 'peer[${stored}]' and 'peer[${configured}]'`
    );
  }
  const own = /There is a bitmap for my own node id \((\d+)\)/.exec(complaint)?.[1];
  if (own !== undefined)
    return (
      `the meta-data on this disk are valid, but list node-id ${own} as a peer, as on a copy of another host's disk: in a dump\n` +
      `  (drbdadm dump-md) swap the numbers of 'peer[${own}]' and of the section of that host, then drbdmeta restore-md`
    );
  if (foundNoMetaData(tool, complaint, code) && words.includes('cbt-dump'))
    return `check the path of the snapshot. If the disk had grown and 'drbdadm resize' had not run yet, make a full backup`;
  if (foundNoMetaData(tool, complaint, code))
    return `if the disk is new to DRBD, create its meta-data with 'drbdadm create-md ${resource}', then run 'drbdadm adjust ${resource}'`;
  if (/^new-(minor|peer)$/.test(words[0] ?? '') && /exists already|already exists/.test(complaint))
    return (
      `${resource} is up already, at least in part: 'drbdadm adjust ${resource}' brings up what is missing.\n` +
      `  If that fails too, another resource has this minor: 'drbdsetup status --verbose' shows which`
    );
  if (complaint.includes('Can not drop the bitmap when both sides have a disk'))
    return `that peer still has its disk: run 'drbdadm adjust ${resource}' with the new file there first, then here`;
  if (complaint.includes('marked as intentional diskless on a peer'))
    return `run 'drbdadm adjust ${resource}' with the new file on the other nodes first, then here`;
  if (complaint.includes('Not enough free bitmap slots'))
    return (
      `the meta-data of this disk have no room for another peer. Enlarge the disk by 1 MiB, and 200 MiB more for each TiB. Then, while\n` +
      `  another disk is UpToDate, make the meta-data anew, which starts a full sync:\n` +
      `  drbdadm detach ${resource} && drbdadm create-md --max-peers=7 ${resource} && drbdadm adjust ${resource}`
    );
  const lacksData = words[0] === 'primary' && complaint.includes('Need access to UpToDate data');
  if (lacksData && words.includes('--force'))
    return `--force needs a disk that is attached: 'drbdadm why ${resource}' says why this node has none`;
  if (lacksData)
    return (
      `'drbdadm why ${resource}' shows where the newest data are. If the resource is new, 'drbdadm primary --force ${resource}'\n` +
      `  makes this disk the first copy, and overwrites the disks of the peers`
    );
  if (complaint.includes('please apply-al first'))
    return `with ${resource} down on this node, run 'drbdadm apply-al ${resource}', then repeat the command`;
  if (notUp.test(complaint))
    return `${resource} is configured and not up: 'drbdadm up ${resource}' starts it`;
  if (unknownMinor.test(complaint))
    return `this device is configured and not up: 'drbdadm adjust ${resource}' brings it up`;
  return undefined;
}

const conversionAdvice = (resource: string): string =>
  `this disk has the meta-data of DRBD 8.4 (v08), and nothing was changed. To keep data and meta-data, run\n` +
  `  'drbdadm create-md ${resource}' and answer yes to "convert to v09?", then 'drbdadm adjust ${resource}'`;

/** Where drbdmeta has found no meta-data, it looked for v09 only. */
async function holdsV08(
  tool: InProcessTool,
  call: BackEndCall,
  settings: RunSettings,
  world: World,
): Promise<boolean> {
  const words = [...call.words.slice(0, 4), 'dump-superblock', '--output-format=json'];
  const quiet = { ...settings, errors: 'hidden', holdOutput: true } as const;
  return /"looks_like": *"v08"/.test((await runInProcess(tool, { ...call, words }, quiet, world)).output);
}

/** Runs one of our own tools, and says more where it fails; `advises`: that is wanted. */
export async function runAdvised(
  tool: InProcessTool,
  call: BackEndCall,
  settings: RunSettings,
  world: World,
  advises: boolean,
): Promise<CallResult> {
  if (settings.errors !== 'shown') return runInProcess(tool, call, settings, world);
  let complaint = '';
  const output = settings.output ?? world;
  const heard: TextOutput = {
    stdout: (text) => output.stdout(text),
    stderr: (text) => {
      complaint += text;
      output.stderr(text);
    },
  };
  const result =
    settings.output === undefined
      ? await runInProcess(tool, call, settings, { ...world, ...heard })
      : await runInProcess(tool, call, { ...settings, output: heard }, world);
  const { code } = result;
  if (code === 0 && call.words[0] === 'new-minor' && complaint.includes(NOT_CREATED))
    return { ...result, isIncomplete: true };
  if (code === 0 || !advises) return result;
  const isV08 = foundNoMetaData(call.tool, complaint, code) && (await holdsV08(tool, call, settings, world));
  const advice = isV08 ? conversionAdvice(call.resource) : failureAdvice(call, complaint, code);
  if (advice !== undefined) output.stderr(`  ${advice}\n`);
  return result;
}
