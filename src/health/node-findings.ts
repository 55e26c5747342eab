/** Nodes that do not answer, that would not come back after a reboot, or that cannot take over. */
import { drbdadm, udrbd } from '../diagnosis/commands';
import { Weight } from '../diagnosis/finding';
import { shellWord } from '../program/shell';
import { type ClusterAnswers, type ClusterFinding, type SilentNode, wantsDisk } from './answers';
import { type NodeState } from './duties';
import { STARTERS } from './read-duties';
import { resourceTarget, servicesTarget } from './systemd-names';

function silentNode(
  { name, hosts }: ClusterAnswers,
  { host, problem, lacksResource, revival }: SilentNode,
): ClusterFinding {
  const where = hosts[0]?.host ?? '';
  if (lacksResource !== true)
    return {
      id: 'node-silent',
      host,
      weight: Weight.Degraded,
      title: 'node does not answer',
      meaning: `${host} could not be asked: ${problem.replace(/\.$/, '')}.`,
      steps: [
        revival !== undefined
          ? { where: 'lab', command: revival, effect: 'brings it back' }
          : {
              where,
              first: `start ${host}, or make it reachable`,
              command: `ssh ${shellWord(host)} true`,
              effect: 'must work without a password',
            },
      ],
    };
  const step = hosts.some(({ configured }) => configured?.isOfInit)
    ? { where, command: udrbd('apply', name), effect: 'sets it up there again' }
    : { first: `copy the configuration to ${host}`, command: drbdadm('up', name), effect: 'brings it up' };
  const meaning = `${problem}. Its configuration is missing, or the host has got another name.`;
  return {
    id: 'missing-there',
    host,
    weight: Weight.Degraded,
    title: 'missing on a node',
    meaning,
    steps: [step],
  };
}

/** The units that have to be enabled, and are not. */
function unitsOffAtBoot(state: NodeState): readonly string[] {
  const { units, wanted } = state.duties ?? {};
  if (units === undefined || state.configured?.lower !== undefined) return [];
  const isOff = (unit: string): boolean => units[unit]?.enabled !== 'enabled';
  const target = resourceTarget(state.name);
  if (wanted?.manager === 'pacemaker' || state.pacemaker !== undefined)
    return ['pacemaker.service'].filter(isOff);
  const starters = state.configured?.isOfInit === true ? ['drbd.service'] : STARTERS;
  return [
    ...([target, ...starters].every(isOff) ? [target] : []),
    ...(wanted?.manager === 'reactor' && wantsDisk(state) ? ['drbd-reactor.service'].filter(isOff) : []),
  ];
}

function boot({ hosts }: ClusterAnswers, state: NodeState): ClusterFinding[] {
  const { host, name } = state;
  const finding = {
    id: 'not-at-boot',
    host,
    weight: Weight.Degraded,
    title: 'would not start after a reboot',
  };
  const source = hosts.find(({ configured }) => configured !== undefined);
  if (state.configured === undefined && source !== undefined && !state.syntaxError && !state.unknownName) {
    const first = `copy the configuration of ${name} from ${source.host}`;
    const steps = [{ first, command: drbdadm('dump', name), effect: 'checks the configuration' }];
    return [{ ...finding, meaning: `${name} runs on ${host}, but is not in its configuration.`, steps }];
  }
  return unitsOffAtBoot(state).map((unit) => ({
    ...finding,
    meaning: `${unit} is not enabled on ${host}.`,
    steps: [{ command: `systemctl enable ${shellWord(unit)}`, effect: 'starts it at each boot' }],
  }));
}

function takeOver(state: NodeState): ClusterFinding[] {
  const { host, name, duties } = state;
  if (duties?.isDrained === true)
    return [
      {
        id: 'drained',
        host,
        weight: Weight.Degraded,
        title: 'node is drained',
        meaning: `No resource moves to ${host}, even if all other nodes fail.`,
        steps: [{ command: udrbd('undrain', host), effect: 'lets it take resources again' }],
      },
    ];
  if (duties?.wanted.manager !== 'reactor' || duties.units === undefined || !wantsDisk(state)) return [];
  const finding = { id: 'no-take-over', host, weight: Weight.Degraded, title: 'cannot take over' };
  const target = servicesTarget(name);
  if (duties.units['drbd-reactor.service']?.active !== 'active') {
    const steps = [{ command: 'systemctl start drbd-reactor', effect: 'starts it' }];
    return [{ ...finding, meaning: `drbd-reactor does not run on ${host}.`, steps }];
  }
  const { enabled = '' } = duties.units[target] ?? {};
  if (!enabled.startsWith('masked')) return [];
  const command = `systemctl unmask ${enabled === 'masked' ? '' : '--runtime '}${shellWord(target)}`;
  const steps = [{ command, effect: 'lets drbd-reactor start it' }];
  return [{ ...finding, meaning: `${target} is masked, as during a move.`, steps }];
}

export const nodeFindings = (answers: ClusterAnswers): ClusterFinding[] => [
  ...answers.silent.map((silent) => silentNode(answers, silent)),
  ...answers.hosts.flatMap((state) => [...boot(answers, state), ...takeOver(state)]),
];
