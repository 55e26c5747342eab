/** Whether the file system, the floating address and the services run where the resource file wants them. */
import { udrbd } from '../diagnosis/commands';
import { listed, type Step, Weight } from '../diagnosis/finding';
import { sizeText } from '../diagnosis/quantities';
import { releaseStep } from '../diagnosis/pacemaker-findings';
import { shellWord } from '../program/shell';
import {
  type ClusterAnswers,
  type ClusterFinding,
  isUpToDate,
  primariesOf,
  unaskedPrimaries,
  wantedBy,
} from './answers';
import { type NodeState, type Wanted } from './duties';

export interface Part {
  readonly kind: 'mount' | 'address' | 'service';
  readonly name: string;
}

/** In the order in which a manager starts them. */
export const partsOf = ({ mount, address, services }: Wanted): readonly Part[] => [
  ...(mount === undefined ? [] : [{ kind: 'mount', name: mount } as const]),
  ...(address === undefined ? [] : [{ kind: 'address', name: address } as const]),
  ...services.map((name) => ({ kind: 'service', name }) as const),
];

export function runsOn({ duties }: NodeState, { kind, name }: Part): boolean {
  if (kind === 'mount') return duties?.mounts.some(({ point }) => point === name) === true;
  if (kind === 'address') return duties?.hasAddress === true;
  return /^(active|reloading)$/.test(duties?.units?.[name]?.active ?? '');
}

function startSteps(answers: ClusterAnswers, { manager }: Wanted, first: Part | undefined): Step[] {
  const { name, hosts } = answers;
  const where = (primariesOf(answers)[0] ?? hosts.find(isUpToDate) ?? hosts[0])?.host ?? '';
  const hold = hosts.map(({ pacemaker }) => pacemaker?.servicesStopped).find((one) => one !== undefined);
  if (hold !== undefined) return [{ where, ...releaseStep(hold) }];
  if (manager === undefined)
    return [{ where, command: udrbd('move', name, where), effect: 'mounts it there' }];
  const unit = first?.kind === 'service' ? first.name : manager === 'reactor' ? 'drbd-reactor' : 'pacemaker';
  const log = {
    where,
    command: `journalctl -n 30 -u ${shellWord(unit)}`,
    effect: 'shows why it has not started',
  };
  if (manager !== 'pacemaker') return [log];
  const command = `crm_resource --cleanup --resource ${shellWord(`services-${name}`)}`;
  return [log, { where, first: 'remove the cause', command, effect: 'lets Pacemaker try again at once' }];
}

function notRunning(answers: ClusterAnswers, wanted: Wanted): ClusterFinding[] {
  const [primary] = primariesOf(answers);
  // Of a Primary that cannot be asked, nothing is known.
  if (primary === undefined ? unaskedPrimaries(answers).length > 0 : primary.duties === undefined) return [];
  const missing = partsOf(wanted).filter((part) => primary === undefined || !runsOn(primary, part));
  if (missing.length === 0 && (primary !== undefined || wanted.manager === undefined)) return [];
  const hold = answers.hosts.find(({ pacemaker }) => pacemaker?.servicesStopped)?.pacemaker?.servicesStopped;
  const state = ({ kind, name }: Part): string =>
    `${name} is not ${{ mount: 'mounted', address: 'assigned', service: 'running' }[kind]}`;
  const place = primary === undefined ? 'No node that answers is Primary.' : `${primary.host} is Primary.`;
  return [
    {
      id: 'service-down',
      weight: Weight.Broken,
      title: wanted.manager === undefined ? 'not mounted' : 'service is down',
      meaning: [place, missing.length > 0 && `${listed(missing.map(state))}.`, hold && `${hold.reason}.`]
        .filter(Boolean)
        .join(' '),
      steps: startSteps(answers, wanted, missing[0]),
    },
  ];
}

function ofMounts({ host, name, duties }: NodeState): ClusterFinding[] {
  return (duties?.mounts ?? []).slice(0, 1).flatMap(({ point, used = 0, free, isReadOnly }) => {
    const findings: ClusterFinding[] = [];
    if (isReadOnly && point === duties?.wanted.mount)
      findings.push({
        id: 'read-only',
        host,
        weight: Weight.Broken,
        title: 'file system is read-only',
        meaning: `${point} takes no writes. A file system turns read-only after an error.`,
        steps: [{ command: 'journalctl -k -n 30', effect: 'shows the error' }],
      });
    if (free !== undefined && free < 0.05 * (used + free))
      findings.push({
        id: 'nearly-full',
        host,
        weight: Weight.Degraded,
        title: 'file system is nearly full',
        meaning: `${point} has ${sizeText(free / 512)} free, which is less than 5 %.`,
        steps: [
          {
            command: `du -xh --max-depth=2 ${shellWord(point)} | sort -h | tail`,
            effect: `shows what takes the space. Delete files, or make ${name} larger`,
          },
        ],
      });
    return findings;
  });
}

/** A node that has lost its role and kept the address takes the clients' packets. */
function strayAddresses(answers: ClusterAnswers, { address }: Wanted): ClusterFinding[] {
  const primaries = primariesOf(answers);
  return answers.hosts
    .filter((state) => state.duties?.hasAddress === true && !primaries.includes(state))
    .map(({ host }) => ({
      id: 'stray-address',
      host,
      weight: Weight.Broken,
      title: 'floating address on a Secondary',
      meaning: `${host} has ${address}, and is not Primary. Clients that reach it find no service.`,
      steps: [{ command: `ip address flush to ${shellWord(address ?? '')}`, effect: 'removes that address' }],
    }));
}

export function serviceFindings(answers: ClusterAnswers): ClusterFinding[] {
  const wanted = wantedBy(answers);
  if (wanted === undefined) return [];
  return [
    ...notRunning(answers, wanted),
    ...answers.hosts.flatMap(ofMounts),
    ...strayAddresses(answers, wanted),
  ];
}
