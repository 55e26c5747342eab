/** Runs our own commands; loaded only for them. */
import { type LoadOptions, type LoadResult } from '../../config/load-types';
import { type Diagnostic } from '../../language/diagnostic';
import { checkExitCode, type CheckFormat, checkReport } from '../check/check-command';
import { configuration } from '../bundles/configuration';
import { explainResource } from '../explain/explain-command';
import { explainWithDefaults, unknownOption } from '../explain/explain-defaults';
import { type ExtraCommandLine, optionValue, plainWords } from '../command-line/own-command-table';
import { buildDiagram } from '../graph/build-diagram';
import { mermaidText } from '../graph/mermaid-text';
import { svgPicture } from '../graph/svg-picture';
import { answerUsage } from '../help/command-help';
import { type PlannedCommand } from '../planning/plan';
import { planInWords } from '../plan/plan-words';
import { reviewConfiguration } from '../check/review';
import { reviewAccess } from '../check/review-access';
import { reviewFstab } from '../check/review-fstab';
import { reviewOptions } from '../check/review-options';
import { reviewPeer84 } from '../check/review-peer-84';
import { lossesOf } from '../plan/plan-losses';

export interface ExtraIo {
  readonly env: NodeJS.ProcessEnv;
  readonly programName: string;
  readonly ownDirectory: string;
  /** Width of the terminal that standard output is; undefined if it is none. */
  columns?(): number | undefined;
  stdout(text: string): void;
  stderr(text: string): void;
}

export interface ExtraServices {
  readonly nodeName: string;
  /** The configuration file this host reads. */
  configFile(given: string | undefined): string;
  /** How any command loads its configuration on this host. */
  loadOptions(configFile: string | undefined): LoadOptions;
  /** Plans the real tool's command in these words; a number: it ended with this exit code. */
  plan(words: readonly string[]): Promise<PlannedCommand | number>;
}

function load(extra: ExtraCommandLine, services: ExtraServices, reportAll: boolean): LoadResult {
  const file = extra.configFile ?? plainFile(extra);
  return configuration().loadConfig({
    ...services.loadOptions(file),
    filesToExclude: extra.filesToExclude,
    inherit: true,
    reportAll,
  });
}

function plainFile(extra: ExtraCommandLine): string | undefined {
  return extra.name === 'check' ? plainWords(extra.after, ['--format'])[0] : undefined;
}

function checkFormat(text: string | undefined): CheckFormat {
  return text === 'json' || text === 'sarif' ? text : 'text';
}

/** A line with an error is not worth a second look before it is right. */
function isKnown({ file, line }: Diagnostic, certain: readonly Diagnostic[]): boolean {
  return certain.some((known) => known.severity === 'error' && known.file === file && known.line === line);
}

function check(extra: ExtraCommandLine, io: ExtraIo, services: ExtraServices): number {
  const format = checkFormat(optionValue(extra.after, 'format'));
  const loaded = load(extra, services, true);
  const { config } = loaded;
  const clean = loaded.exitCode === undefined && config.valid;
  const further = clean ? configuration().validateResources(config, { dump: false }).diagnostics : [];
  const certain = [...loaded.diagnostics, ...further];
  const advice = [
    ...reviewOptions(config),
    ...reviewConfiguration(config),
    ...config.resources.flatMap(reviewPeer84),
    ...reviewAccess(config),
    ...reviewFstab(config),
  ];
  const diagnostics = [...certain, ...advice.filter((found) => !isKnown(found, certain))];
  const findings = { diagnostics, sources: loaded.sources };
  io.stdout(checkReport(findings, format));
  return checkExitCode(findings);
}

function explain(extra: ExtraCommandLine, io: ExtraIo, services: ExtraServices): number {
  const [name, option] = plainWords(extra.after, []);
  if (name === undefined) {
    io.stderr('drbdadm explain: which resource?\n');
    return 1;
  }
  const loaded = load(extra, services, false);
  for (const diagnostic of loaded.diagnostics) io.stderr(`${diagnostic.text}\n`);
  if (loaded.exitCode !== undefined || !loaded.config.valid) return loaded.exitCode ?? 10;
  const resource = loaded.config.resources.find((candidate) => candidate.name === name && !candidate.ignore);
  if (resource === undefined) {
    io.stderr(`'${name}' not defined in your config (for this host).\n`);
    return 1;
  }
  const resolved = configuration().resolvePeers(resource);
  for (const diagnostic of resolved.diagnostics) io.stderr(`${diagnostic.text}\n`);
  const forPeople = extra.after.includes('--defaults') || io.columns?.() !== undefined;
  const text = forPeople
    ? explainWithDefaults(resource, option, io.ownDirectory)
    : explainResource(resource, option);
  const problem = text === undefined && option !== undefined ? unknownOption(option) : undefined;
  if (problem !== undefined) {
    io.stderr(`drbdadm explain: ${problem}\n`);
    return 1;
  }
  if (text === undefined) {
    io.stderr(`${option ?? ''} is not set in resource ${name}: its default is in effect.\n`);
    return 1;
  }
  io.stdout(text);
  return 0;
}

function graph(extra: ExtraCommandLine, io: ExtraIo, services: ExtraServices): number {
  const loaded = load(extra, services, false);
  for (const diagnostic of loaded.diagnostics) io.stderr(`${diagnostic.text}\n`);
  if (loaded.exitCode !== undefined || !loaded.config.valid) return loaded.exitCode ?? 10;
  const names = plainWords(extra.after, ['--format']);
  const unknown = names.find((name) => !loaded.config.resources.some((resource) => resource.name === name));
  if (unknown !== undefined) {
    io.stderr(`'${unknown}' not defined in your config.\n`);
    return 1;
  }
  const wanted = loaded.config.resources.filter(({ name }) => names.length === 0 || names.includes(name));
  const diagram = buildDiagram(wanted);
  if (optionValue(extra.after, 'format') === 'svg') io.stdout(svgPicture(diagram));
  else io.stdout(mermaidText(diagram));
  return 0;
}

async function plan(extra: ExtraCommandLine, io: ExtraIo, services: ExtraServices): Promise<number> {
  const words = extra.after.filter((word) => word !== '--json' && word !== '--text');
  const made = await services.plan([...extra.before, ...words]);
  if (typeof made === 'number') return made;
  const isShown = io.columns?.() !== undefined;
  if (extra.after.includes('--json') || !(isShown || extra.after.includes('--text'))) {
    const destroys = lossesOf(made.plan, made.running);
    io.stdout(`${JSON.stringify({ ...made.plan, ...(destroys.length > 0 && { destroys }) }, null, 2)}\n`);
    return 0;
  }
  const { text, complaints, exitCode } = planInWords(made.plan, made.running, isShown && !io.env.NO_COLOR);
  io.stderr(complaints);
  io.stdout(text);
  return exitCode;
}

/** The exit code of one of our own commands. */
export async function runExtraCommand(
  extra: ExtraCommandLine,
  io: ExtraIo,
  services: ExtraServices,
): Promise<number> {
  const answered = answerUsage(extra, io);
  if (answered !== undefined) return answered;
  switch (extra.name) {
    case 'check':
      return check(extra, io, services);
    case 'explain':
      return explain(extra, io, services);
    case 'plan':
      return plan(extra, io, services);
    case 'fmt':
      return (await import('../fmt/rewrite-files')).formatFiles(extra, io);
    case 'migrate':
      return (await import('../fmt/rewrite-files')).migrateFiles(
        extra,
        io,
        services.configFile(extra.configFile),
      );
    case 'graph':
      return graph(extra, io, services);
    case 'completion':
      return (await import('../help/completion')).printCompletion(extra, io);
  }
}
