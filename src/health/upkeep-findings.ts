/** Whether backups, scrubs and notifications happen as the resource file wants them. */
import { udrbd } from '../diagnosis/commands';
import { Weight } from '../diagnosis/finding';
import { clock } from '../diagnosis/quantities';
import { shellWord } from '../program/shell';
import {
  type ClusterAnswers,
  type ClusterFinding,
  isUpToDate,
  lastBackup,
  lastScrub,
  nowOf,
  primariesOf,
  wantedBy,
  wantsDisk,
} from './answers';
import { type NodeState, type Wanted } from './duties';
import { backupTimer, NOTIFY_TIMER, scrubTimer } from './systemd-names';

const HOUR = 3_600_000;
/** One night has passed without a backup, also if the last one began at the earliest moment and the next took long. */
const BACKUP_AGE = 36 * HOUR;
/** The timer scrubs every 30 days. */
const SCRUB_AGE = 40 * 24 * HOUR;

const workerOf = (answers: ClusterAnswers): string =>
  (primariesOf(answers).find(isUpToDate) ?? answers.hosts.find(isUpToDate) ?? answers.hosts[0])?.host ?? '';

function backups(answers: ClusterAnswers, wanted: Wanted): ClusterFinding[] {
  if (wanted.backup === undefined) return [];
  const last = lastBackup(answers);
  const since = Math.min(wanted.since, ...answers.hosts.flatMap(({ duties }) => duties?.backupsSince ?? []));
  // A node that does not answer may have taken the last one. The others learn of it a night later.
  const isLate = nowOf(answers) - (last || since) > BACKUP_AGE + (answers.silent.length > 0 ? 24 * HOUR : 0);
  if (last && !isLate) return [];
  const where = workerOf(answers);
  const service = shellWord(backupTimer(answers.name).replace(/timer$/, 'service'));
  const hasUnits = answers.hosts.some(({ duties }) => duties?.units !== undefined);
  const command = hasUnits
    ? `systemctl start ${service}`
    : udrbd('backup', '--nightly', answers.name, wanted.backup);
  const take = { where, command, effect: 'takes a backup now' };
  if (last === undefined && !isLate) {
    const meaning = 'No backup has run yet. The first one is due in the coming night.';
    return [{ id: 'backup-pending', weight: Weight.Note, title: 'no backup yet', meaning, steps: [take] }];
  }
  const log = {
    where,
    command: `journalctl -n 30 -u ${service}`,
    effect: 'shows why it has failed, or has not started',
  };
  return [
    {
      id: 'backup-overdue',
      weight: Weight.Degraded,
      title: 'backup is overdue',
      meaning: last
        ? `The last good backup is of ${clock(last)}.`
        : `No backup into ${wanted.backup} has ever ${last === 0 ? 'succeeded' : 'run'}.`,
      steps: hasUnits ? [take, log] : [take],
    },
  ];
}

function scrubs(answers: ClusterAnswers, wanted: Wanted): ClusterFinding[] {
  const last = lastScrub(answers);
  const starts = answers.hosts.flatMap(({ scrub = [] }) =>
    scrub.flatMap(({ unfinished }) => unfinished?.startedAt ?? []),
  );
  // Only the node that has run a scrub has its record.
  if (
    !wanted.scrub ||
    answers.silent.length > 0 ||
    nowOf(answers) - (last ?? Math.min(wanted.since, ...starts)) <= SCRUB_AGE
  )
    return [];
  return [
    {
      id: 'scrub-overdue',
      weight: Weight.Degraded,
      title: 'scrub is overdue',
      meaning: last === undefined ? 'No scrub has ever ended.' : `The last scrub ended at ${clock(last)}.`,
      steps: [
        { where: workerOf(answers), command: udrbd('scrub', answers.name), effect: 'compares the disks now' },
      ],
    },
  ];
}

function timers(state: NodeState): ClusterFinding[] {
  const { name, host, duties } = state;
  const jobs = {
    backup: wantsDisk(state) && backupTimer(name),
    scrub: scrubTimer(name),
    notification: NOTIFY_TIMER,
  };
  return Object.entries(jobs).flatMap(([job, timer]) => {
    const unit = timer === false ? undefined : duties?.units?.[timer];
    if (timer === false || unit === undefined || (unit.active === 'active' && unit.enabled === 'enabled'))
      return [];
    return {
      id: 'timer-off',
      host,
      weight: Weight.Degraded,
      title: `${job} timer is off`,
      meaning: `${timer} ${unit.active === 'active' ? 'would not start after a reboot' : 'does not run'}.`,
      steps: [{ command: `systemctl enable --now ${shellWord(timer)}`, effect: 'turns it on' }],
    };
  });
}

function notifications({ host, duties }: NodeState): ClusterFinding[] {
  const failure = duties?.wanted.notify === true ? duties.notified?.failure : undefined;
  if (failure === undefined) return [];
  return [
    {
      id: 'notify-failed',
      host,
      weight: Weight.Degraded,
      title: 'notifications cannot be sent',
      meaning: `The last message from ${host} was not delivered: ${failure}`,
      steps: [
        { first: 'remove the cause', command: udrbd('notify', '--test'), effect: 'sends a test message' },
      ],
    },
  ];
}

export function upkeepFindings(answers: ClusterAnswers): ClusterFinding[] {
  const wanted = wantedBy(answers);
  if (wanted === undefined) return [];
  return [
    ...backups(answers, wanted),
    ...scrubs(answers, wanted),
    ...answers.hosts.flatMap((state) => [...timers(state), ...notifications(state)]),
  ];
}
