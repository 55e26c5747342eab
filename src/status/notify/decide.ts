/**
 * What to notify about a resource, and which node does it. Pure. Every node keeps a copy of the notices, so the next one
 * goes on where a lost sender has stopped, and a problem is reported once for the cluster.
 */
import { type ClusterAnswers } from '../../health/answers';
import { type Notice, type NotifyRecord } from '../../health/duties';
import { allFindings, isProblem } from '../../health/findings';
import { type ResourceFinding } from '../make-report';

/** Milliseconds after which a node whose timer has not run no longer counts as a sender. */
const ALIVE = 5 * 60_000;

export interface Decision {
  readonly resource: string;
  readonly begun: readonly ResourceFinding[];
  readonly ended: readonly Notice[];
  /** What this node remembers if it sends nothing, and if it has delivered the message. */
  readonly unsent: NotifyRecord;
  readonly sent: NotifyRecord;
}

const isOpen = ({ turn }: Notice): boolean => turn % 2 === 1;

/** The first node by name whose timer runs, and whose messages arrive. If none's do, each tries. */
function isSender({ hosts }: ClusterAnswers, me: string): boolean {
  const fit = hosts
    .filter(({ host, at = 0, duties }) => {
      const record = duties?.wanted.notify === true ? duties.notified : undefined;
      return (
        record?.failure === undefined && (host === me || (record !== undefined && at - record.at < ALIVE))
      );
    })
    .map(({ host }) => host);
  return (fit.toSorted()[0] ?? me) === me;
}

export function decide(answers: ClusterAnswers, me: string, now: number): Decision {
  const { name: resource, hosts, silent } = answers;
  const own = hosts.find(({ host }) => host === me)?.duties?.notified;
  const copies = hosts
    .flatMap(({ duties }) => duties?.notified?.notices ?? [])
    .toSorted((a, b) => a.turn - b.turn);
  const notices = new Map(copies.map((notice) => [notice.key, notice]));
  const problems = new Map(
    allFindings(answers)
      .filter(isProblem)
      .map((one) => [[one.id, one.host, one.title].join('|'), { ...one, resource }]),
  );
  const turnOf = (key: string): number => notices.get(key)?.turn ?? 0;
  // What a silent node had has not ended, and neither has what only it could tell.
  const isUnknown = ({ host }: Notice): boolean =>
    silent.some((one) => host === undefined || one.host === host);
  const fresh = [...problems].filter(([key]) => turnOf(key) % 2 === 0);
  const gone = [...notices.values()].filter(
    (one) => isOpen(one) && !problems.has(one.key) && !isUnknown(one),
  );
  const pending = [...fresh.map(([key]) => key), ...gone.map(({ key }) => key)];
  // Two runs have to agree: a move or a reconnection is over by then.
  const isDue = (key: string): boolean => own?.pending.includes(key) === true && isSender(answers, me);
  const [begun, ended] = [fresh.filter(([key]) => isDue(key)), gone.filter(({ key }) => isDue(key))];
  const unsent = { at: now, notices: [...notices.values()], pending, failure: own?.failure };
  const changed = [...begun.map(([key, { title, host }]) => ({ key, title, host })), ...ended];
  const after = new Map([
    ...notices,
    ...changed.map((one) => [one.key, { ...one, turn: turnOf(one.key) + 1 }] as const),
  ]);
  return {
    resource,
    begun: begun.map(([, finding]) => finding),
    ended,
    unsent,
    sent: { at: now, notices: [...after.values()], pending: pending.filter((key) => !isDue(key)) },
  };
}
