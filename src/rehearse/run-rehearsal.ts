/** `udrbd rehearse`, from its arguments to its output and exit status. */
import path from 'node:path';
import v8 from 'node:v8';
import { writeOutput } from '../program/write-output';
import { ThreadPool } from '../simulation/thread-pool';
import { adviceFor } from './advice';
import { durationText, estimateSeconds } from './estimate';
import { type Stage } from './outcome';
import { type Pool } from './play/jobs';
import { showProgress } from './progress';
import { RehearsalError } from './rehearsal-error';
import { type CaseGroup, rehearse } from './rehearse';
import { parseChanges, withChanges } from './rehearsed-options';
import { htmlReport } from './report/html-report';
import { labScript } from './report/lab-script';
import { reportOf } from './report/report';
import { textReport } from './report/text-report';
import { Configuration, type Subject } from './subject';

export interface RehearsalRequest {
  readonly config?: string;
  readonly failures: number;
  readonly format: 'text' | 'json' | 'html';
  readonly try?: readonly string[];
  readonly script?: number;
  readonly anyway?: boolean;
}

/** Seconds from which the estimate is told, and from which the request is refused. */
const [LONG, TOO_LONG] = [60, 3600];

const print = (descriptor: 1 | 2, text: string): void => writeOutput(descriptor, Buffer.from(`${text}\n`));

function subjectsOf(target: string | undefined, { config, format, script }: RehearsalRequest): Subject[] {
  const configuration = new Configuration(config ?? (process.env.UDRBD_CONFIG || undefined));
  const names = target === undefined || target === 'all' ? configuration.resourceNames : [target];
  if (names.length === 0) throw new RehearsalError('The configuration has no resource.');
  if (names.length > 1 && (format === 'html' || script !== undefined))
    throw new RehearsalError(`Name one of the resources: ${names.join(' ')}`);
  return names.map((name) => configuration.subject(name));
}

function checkEffort(subjects: readonly Subject[], request: RehearsalRequest, threads: number): void {
  const distinct = new Map(subjects.map(({ layout }) => [JSON.stringify(layout), layout]));
  const once = [...distinct.values()].reduce(
    (sum, layout) => sum + estimateSeconds(layout, request.failures, threads),
    0,
  );
  const seconds = once * (request.try === undefined ? 1 : 2);
  const text = `This would take about ${durationText(seconds)} on ${threads} processors`;
  if (seconds >= TOO_LONG && request.anyway !== true)
    throw new RehearsalError(`${text}. Lower --failures, or add --anyway.`);
  if (seconds >= LONG) print(2, `udrbd: ${text}.`);
}

class Session {
  /** Many resources of one configuration differ in their names only. */
  private readonly rehearsals = new Map<string, ReturnType<Session['play']>>();

  constructor(
    private readonly pool: Pool,
    private readonly request: RehearsalRequest,
  ) {}

  /** Prints the report; true if the resource survives every single fault. */
  async rehearse(configured: Subject): Promise<boolean> {
    const { failures, format, script } = this.request;
    const key = JSON.stringify(configured.layout);
    const played = this.rehearsals.get(key) ?? this.play(configured);
    this.rehearsals.set(key, played);
    const { layout, rehearsal, advice, tried } = await played;
    const subject = { ...configured, layout };
    const report = reportOf(subject, rehearsal, { failures, advice, tried });
    const stagesOf = async ({ firstPrimary, steps }: CaseGroup): Promise<readonly Stage[]> =>
      (await this.pool.run('replay', { ...layout, firstPrimary }, steps))?.stages ?? [];
    if (script !== undefined) {
      const [group, one] = [rehearsal.groups[script - 1], report.cases[script - 1]];
      if (group === undefined || one === undefined)
        throw new RehearsalError(`There is no case ${script}: the report has 1 to ${report.cases.length}.`);
      print(1, labScript(subject, one, await stagesOf(group), tried?.changes ?? []));
      return true;
    }
    if (format === 'html')
      print(1, htmlReport(report, subject, await Promise.all(rehearsal.groups.map(stagesOf))));
    else print(1, format === 'json' ? JSON.stringify(report, null, 2) : `${textReport(report)}\n`);
    return report.survivesSingleFaults;
  }

  private async play({ layout: configured }: Subject) {
    const { pool, request } = this;
    const settings = request.try?.flatMap(parseChanges) ?? [];
    const layout = withChanges(configured, settings);
    const rounds = settings.length > 0 ? 2 : 1;
    // The last tenth is for the advice.
    const progress = (round: number) => (share: number) => showProgress((0.9 * (round + share)) / rounds);
    showProgress(0);
    const before = rounds > 1 ? await rehearse(pool, configured, request.failures, progress(0)) : undefined;
    const rehearsal = await rehearse(pool, layout, request.failures, progress(rounds - 1));
    const advice = await Promise.all(
      rehearsal.groups.map((group, index) =>
        (request.script ?? index + 1) === index + 1 ? adviceFor(pool, layout, group) : undefined,
      ),
    );
    showProgress(1);
    const changes = settings.map(({ name, value }) => `${name} ${value}`);
    const tried =
      before === undefined
        ? null
        : {
            changes,
            verdict: before.verdict,
            survivesSingleFaults: before.survivesSingleFaults,
            failOverSeconds: before.failOverSeconds,
          };
    return { layout, rehearsal, advice, tried };
  }
}

export async function runRehearsal(target: string | undefined, request: RehearsalRequest): Promise<number> {
  // A rehearsal is too short to earn back the compiler's time for inlining: a third of all its processor time.
  v8.setFlagsFromString('--no-turbo-inlining');
  const pool: Pool = new ThreadPool(path.join(__dirname, 'rehearse-worker.cjs'));
  try {
    request.try?.forEach(parseChanges);
    const subjects = subjectsOf(target, request);
    checkEffort(subjects, request, pool.size);
    const session = new Session(pool, request);
    let status = 0;
    for (const subject of subjects) if (!(await session.rehearse(subject))) status = 1;
    return status;
  } catch (error) {
    if (!(error instanceof RehearsalError)) throw error;
    showProgress(1);
    print(2, `udrbd: ${error.message}`);
    return 2;
  } finally {
    await pool.close();
  }
}
