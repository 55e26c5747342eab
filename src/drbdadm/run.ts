/** drbdadm from its arguments to its exit code. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { driverVersion } from '../program/driver-version';
import { type LoadOptions, type LoadResult } from '../config/load';
import { type Config } from '../config/model';
import { runDirectoryPath } from '../host-files/run-directory';
import { type AdjustContext } from './adjust/adjust';
import { broughtBackOnHost, noteBroughtUp } from './adjust/after-crash';
import { type ProxySettings } from './adjust/adjust-proxy';
import { type CallRunner, type InProcessTool, runProgram } from './back-ends/back-ends';
import { type Diagnostic, shownText } from '../language/diagnostic';
import { adviceLines, excerpt } from '../language/excerpt';
import { buildPlan, planStatusAlone, type PlanServices } from './planning/build-plan';
import {
  type CommandLine,
  type CommandLinePort,
  parseCommandLine,
  type ParsedCommandLine,
} from './command-line/command-line';
import { configuration } from './bundles/configuration';
import { type ExtraCommandLine, findExtraCommand } from './command-line/own-command-table';
import { executeLegacyProgram } from './back-ends/legacy-program';
import { executePlan } from './execution/execute-plan';
import { runAdvised } from './execution/failure-advice';
import {
  helpText,
  hiddenCommandsText,
  type ProgramVersion,
  utilitiesVersion,
  versionText,
} from './help/help-text';
import { addressFinder, bindableAddressFinder } from './host/local-addresses';
import { moreCommands } from './bundles/other-bundles';
import { ownTools } from './back-ends/own-tools';
import { type Plan, type PlannedCommand, type Tool } from './planning/plan';
import { configurationRegistry, registeredConfiguration, registrationOf } from './host/registry';
import { runningProxies, runningState } from './adjust/running-state';
import { sharedDiskRefusal } from './execution/shared-disk';
import { withoutSwappedDisks } from './execution/swapped-disks';

/** The world of one run of drbdadm. Texts are byte strings: one character per byte. */
export interface DrbdadmIo {
  stdout(text: string): void;
  stderr(text: string): void;
  readonly env: NodeJS.ProcessEnv;
  /** Base name of the program, as messages show it. */
  readonly programName: string;
  /** Standard input and output are both terminals. */
  readonly terminal: boolean;
  /** Width of the terminal that standard output is; undefined if it is none. */
  columns?(): number | undefined;
  /** Show the place of an error below its message. */
  readonly excerpts?: boolean;
  /** Directory of our launchers: back ends found there run in this process. */
  readonly ownDirectory: string;
  /** All of standard input, and one line typed at a terminal: handed on to back ends in this process. */
  stdin?(): string;
  readLine?(): string;
  /** Makes sure that everything said so far has been written, before another program writes. */
  flush?(): void;
  /** Called before a command has effects; `ownProcess`: it runs other programs, or waits for long. May throw NotHere. */
  beforeRunning?(ownProcess: boolean): void;
}

function bytes(text: string): string {
  return Buffer.from(text, 'utf8').toString('latin1');
}

/** A path of a byte string, as the file system functions want it. */
function filePath(name: string): Buffer {
  return Buffer.from(name, 'latin1');
}

const port: CommandLinePort = {
  canRead(file) {
    try {
      fs.closeSync(fs.openSync(filePath(file), 'r'));
      return true;
    } catch {
      return false;
    }
  },
  isExecutable(file) {
    try {
      fs.accessSync(filePath(file), fs.constants.X_OK);
      return true;
    } catch {
      return false;
    }
  },
};

function hostName(io: DrbdadmIo): string {
  const pretended = io.env.__DRBD_NODE__;
  if (pretended === undefined || pretended === '') return bytes(os.hostname());
  const name = bytes(pretended);
  // On a host of the lab that is its name.
  if (io.env.UDRBD_LAB !== undefined) return name;
  io.stderr(`\n   found __DRBD_NODE__ in environment\n   PRETENDING that I am >>${name}<<\n\n`);
  return name;
}

function helpFor(
  { command, complaint }: ParsedCommandLine & { readonly kind: 'help' },
  io: DrbdadmIo,
  version: ProgramVersion,
): string {
  const { programName: program, excerpts } = io;
  if (command === undefined)
    return helpText(
      program,
      version,
      command,
      complaint,
      moreCommands().moreCommandsText(),
      excerpts === true ? moreCommands().commandsText() : undefined,
    );
  if (complaint === undefined)
    return helpText(
      program,
      version,
      command,
      complaint,
      moreCommands().explainCommand(command, io.ownDirectory),
    );
  return excerpts === true
    ? `${complaint}: write '${program} ${command.name} RESOURCE' or '${program} ${command.name} all'.\n'${program} help ${command.name}' explains the command.\n`
    : helpText(program, version, command, complaint, '');
}

/** Answers everything that needs no configuration; undefined: there is a command to run. */
function answerAtOnce(parsed: ParsedCommandLine, io: DrbdadmIo, version: ProgramVersion): number | undefined {
  const say = (lines: readonly string[]): void => {
    for (const line of lines) io.stderr(`${line}\n`);
  };
  if (parsed.kind === 'failure') {
    say(parsed.messages);
    if (io.excerpts === true && parsed.unknownCommand !== undefined)
      io.stderr(moreCommands().commandAdvice(io.programName, parsed.unknownCommand));
    return parsed.exitCode;
  }
  say(parsed.warnings);
  switch (parsed.kind) {
    case 'version':
      io.stdout(versionText(version));
      return 0;
    case 'hidden-commands':
      io.stdout(hiddenCommandsText());
      return 0;
    case 'help':
      io.stdout(helpFor(parsed, io, version));
      return parsed.command === undefined || parsed.complaint !== undefined ? 1 : 0;
    case 'run':
      return undefined;
  }
}

function warnAboutNames(line: CommandLine, io: DrbdadmIo): void {
  const { command, names } = line;
  if (command.resources === 'none' && names.length > 0)
    io.stderr('This command will ignore resource names!\n');
  if (command.usesRegistry && names.length > 1)
    io.stderr('You should not use this command with multiple resources!\n');
  if (io.excerpts === true && line.backEndTexts.some(({ source }) => source === 'word'))
    io.stderr(moreCommands().droppedWordsText(io.programName, line));
}

/**
 * The file to read: `-c`, the file of a host that is not the whole machine (`UDRBD_CONFIG`: the hosts of `udrbd lab`), or
 * what the registry knows about the first argument.
 */
function configFileOf(line: CommandLine, io: DrbdadmIo): string | undefined {
  const first = line.names[0];
  const given = line.configFile ?? (io.env.UDRBD_CONFIG || undefined);
  if (given !== undefined || !line.command.usesRegistry || first === undefined) return given;
  const what = registrationOf(first);
  const found = registeredConfiguration(runDirectoryPath(io.env), what);
  if (found === undefined) {
    const whose = what.kind === 'minor' ? `minor ${what.minor}` : `resource ${what.name}`;
    io.stderr(`Don't know which config file belongs to ${whose}, trying default ones...\n`);
  }
  return found;
}

/** What every command tells the configuration room about this host. */
function hostOptions(configFile: string | undefined, io: DrbdadmIo, nodeName: string): LoadOptions {
  return {
    configFile,
    nodeName,
    inherit: true,
    driverVersion: () => driverVersion(io.env),
    isLocalAddress: addressFinder(),
  };
}

function load(line: CommandLine, io: DrbdadmIo, nodeName: string): LoadResult {
  const plainDump = ['dump', 'dump-xml'].includes(line.command.name) && !line.dryRun && line.verbosity === 0;
  return configuration().loadConfig({
    ...hostOptions(configFileOf(line, io), io, nodeName),
    filesToTest: line.filesToTest,
    filesToExclude: line.filesToExclude,
    inherit: !plainDump,
    verbose: line.verbosity > 0,
    matchProxyOnly: line.command.proxy,
  });
}

function planServices(line: CommandLine, config: Config, io: DrbdadmIo, nodeName: string): PlanServices {
  const room = configuration();
  const isBindable = bindableAddressFinder();
  const skipNet = line.backEndTexts.some((entry) => entry.text === '--skip-net');
  const unchecked = config.global.disableIpVerification || (line.dryRun && !io.terminal) || skipNet;
  return {
    nodeName,
    advises: io.excerpts === true,
    validate: (checked, dump) => room.validateResources(checked, { dump, terminal: io.terminal }),
    resolvePeers: (resource) => room.resolvePeers(resource),
    verifyAddresses: (resource) =>
      unchecked ? { diagnostics: [], exitCode: undefined } : room.verifyAddresses(resource, isBindable),
  };
}

function toolName(line: CommandLine, tool: Tool): string {
  switch (tool) {
    case 'drbdsetup':
      return line.paths.drbdsetup ?? tool;
    case 'drbdmeta':
      return line.paths.drbdmeta ?? tool;
    case 'drbd-proxy-ctl':
      return line.paths.proxyControl ?? tool;
    case '/bin/sh':
      return tool;
  }
}

type FindTool = (tool: Tool) => InProcessTool | undefined;

function callRunner(line: CommandLine, io: DrbdadmIo, ownTool: FindTool): CallRunner {
  // Node asks the system for every variable each time.
  const world = { ...io, env: { ...io.env } };
  return (call, settings) => {
    const name = toolName(line, call.tool);
    const own = name === call.tool ? ownTool(call.tool) : undefined;
    // -v says what is run before it runs: a call may take long, or end by a signal.
    if (own === undefined || line.verbosity > 0) io.flush?.();
    if (own !== undefined) return runAdvised(own, call, settings, world, io.excerpts === true);
    return runProgram(Buffer.from(name, 'latin1').toString('utf8'), call, settings, world);
  };
}

async function adjustContext(
  line: CommandLine,
  config: Config,
  io: DrbdadmIo,
): Promise<AdjustContext | { readonly exitCode: number }> {
  const has = (text: string): boolean => line.backEndTexts.some((entry) => entry.text === text);
  const base = { proxies: () => undefined, skipDisk: has('--skip-disk'), skipNet: has('--skip-net') };
  const adjusting = ['adjust', 'adjust-with-progress', 'sh-list-adjustable'].includes(line.command.name);
  const broughtBack = line.command.name === 'up' ? await broughtBackOnHost(line, config, io) : [];
  if ((!adjusting && broughtBack.length === 0) || config.resources.length === 0)
    return { ...base, running: undefined };
  const loaded = await runningState(line, toolName(line, 'drbdsetup'), io);
  if ('exitCode' in loaded) return loaded;
  return { ...base, running: loaded.config, broughtBack };
}

/** Plans; where DRBD Proxy is configured it has to be asked first, and the plan is made again with its answers. */
async function makePlan(
  line: CommandLine,
  config: Config,
  io: DrbdadmIo,
  nodeName: string,
): Promise<PlannedCommand | number> {
  const services = planServices(line, config, io, nodeName);
  const context = await adjustContext(line, config, io);
  if ('exitCode' in context) return context.exitCode;
  const { running } = context;
  const nodeIdKnown = io.env.DRBD_MY_NODE_ID !== undefined;
  const asked = new Map<string, string>();
  const ask = (name: string, formerName: string): ProxySettings | undefined => {
    asked.set(name, formerName);
    return undefined;
  };
  const first = buildPlan(line, config, services, { ...context, proxies: ask }, nodeIdKnown);
  if (asked.size === 0) return { plan: first, running };
  const proxies = await runningProxies(asked, toolName(line, 'drbd-proxy-ctl'), io);
  return { plan: buildPlan(line, config, services, { ...context, proxies }, nodeIdKnown), running };
}

/** Old forms are not pointed out at each look at the state. */
const LOOKING = /^(status|role|peer-role|cstate|dstate|wait-.*|sh-(?!nop).*)$/;

/** The real tool accepts most of `syncer` without a word, because a modern section takes the same option: `check` tells. */
function isQuiet({ id, severity, suggestion }: Diagnostic, command: string): boolean {
  if (id === 'legacy-syncer' && suggestion?.startsWith('disk {') === false) return true;
  return id.startsWith('legacy-') && severity === 'warning' && LOOKING.test(command);
}

/** Messages in the real tool's words; below each error, if wanted, the line it is about. */
function tellDiagnostics(loaded: LoadResult, command: string, io: DrbdadmIo): void {
  for (const diagnostic of loaded.diagnostics) {
    if (isQuiet(diagnostic, command)) continue;
    if (io.excerpts !== true) {
      io.stderr(`${diagnostic.text}\n`);
      continue;
    }
    const text = diagnostic.severity === 'error' ? loaded.sources.get(diagnostic.file ?? '') : undefined;
    const below = text === undefined ? adviceLines(diagnostic) : excerpt(diagnostic, text);
    io.stderr(`${shownText(diagnostic)}\n${below}`);
  }
}

interface Prepared extends PlannedCommand {
  readonly config: Config;
}

/** Loads and plans; a number: the command ends here with this exit code. */
async function prepare(line: CommandLine, io: DrbdadmIo, nodeName: string): Promise<Prepared | number> {
  warnAboutNames(line, io);
  if (line.command.name === 'wait-con-int' && !io.terminal) {
    io.stderr('WARN: stdin/stdout is not a TTY; using /dev/console');
    if (line.dryRun) io.stdout('WARN: stdin/stdout is not a TTY; using /dev/console');
  }
  const unreadable = line.filesToTest.find((file) => !port.canRead(file));
  if (unreadable !== undefined) {
    io.stderr(`Can not open '${unreadable}'.\n`);
    return 20;
  }
  const loaded = load(line, io, nodeName);
  tellDiagnostics(loaded, line.command.name, io);
  const { config, exitCode } = loaded;
  if (exitCode !== undefined) {
    const onlyCutOff = loaded.diagnostics.at(-1)?.id === 'cut-off';
    return onlyCutOff && line.command.name === 'status'
      ? { plan: planStatusAlone(line, exitCode), running: undefined, config }
      : exitCode;
  }
  const made = await makePlan(line, loaded.config, io, nodeName);
  return typeof made === 'number' ? made : { ...made, config: loaded.config };
}

/**
 * True if the work for one resource means nothing to another, and nobody can see the order in which it is done: with
 * stacked resources it does, and other programs write to our streams themselves.
 */
function isIndependent(line: CommandLine, config: Config, plan: Plan, ownTool: FindTool): boolean {
  return (
    plan.deferred.length > 0 &&
    runsOwnToolsOnly(line, plan, ownTool) &&
    !config.resources.some(({ stacked }) => stacked)
  );
}

function runsOwnToolsOnly(line: CommandLine, plan: Plan, ownTool: FindTool): boolean {
  const ours = (['drbdsetup', 'drbdmeta'] as const).every(
    (tool) => toolName(line, tool) === tool && ownTool(tool) !== undefined,
  );
  return ours && !plan.deferred.some(({ command }) => command.startsWith('proxy '));
}

/** Handlers and proxies are other programs. */
function wantsOwnProcess({ command }: CommandLine, plan: Plan): boolean {
  const runsHandler = plan.groups.some(({ steps }) =>
    steps.some((step) => step.kind === 'call' && step.call.tool === '/bin/sh'),
  );
  return runsHandler || command.proxy || command.limit === 'none';
}

async function runCommand(line: CommandLine, io: DrbdadmIo, nodeName: string): Promise<number> {
  const prepared = await prepare(line, io, nodeName);
  if (typeof prepared === 'number') return prepared;
  const { plan, config } = prepared;
  const directory = runDirectoryPath(io.env);
  const ownTool = ownTools(io.env.PATH, io.ownDirectory);
  const register = configurationRegistry(directory, config.file);
  const checksDisks = !line.dryRun && runsOwnToolsOnly(line, plan, ownTool);
  const refusal = checksDisks ? sharedDiskRefusal(plan, config) : undefined;
  if (refusal !== undefined) {
    io.stderr(`${refusal}\n`);
    return 10;
  }
  if (!line.dryRun) io.beforeRunning?.(wantsOwnProcess(line, plan) || !runsOwnToolsOnly(line, plan, ownTool));
  if (!line.dryRun && ['up', 'adjust'].includes(line.command.name)) noteBroughtUp(directory, plan);
  return executePlan(checksDisks ? withoutSwappedDisks(plan, config) : plan, {
    dryRun: line.dryRun,
    verbose: line.verbosity > 0,
    shellVariable: line.shellVariable,
    global: config.global,
    toolName: (tool) => toolName(line, tool),
    run: callRunner(line, io, ownTool),
    together: line.verbosity === 0 && isIndependent(line, config, plan, ownTool),
    output: io,
    register: (call) => {
      if (call.registers !== undefined) register(call.registers);
    },
  });
}

/** The commands of own-command-table.ts. */
function runExtra(
  extra: ExtraCommandLine,
  io: DrbdadmIo,
  nodeName: string,
  version: ProgramVersion,
): Promise<number> {
  return moreCommands().runExtraCommand(extra, io, {
    nodeName,
    configFile: (given) => given ?? (io.env.UDRBD_CONFIG || configuration().defaultConfigFile()),
    loadOptions: (configFile) => hostOptions(configFile ?? (io.env.UDRBD_CONFIG || undefined), io, nodeName),
    plan: async (words) => {
      // A plan is made as a dry run makes it: nothing is asked for or checked that only matters when it is run.
      const parsed = parseCommandLine(['-d', ...words], io.programName, port);
      const answer = answerAtOnce(parsed, io, version);
      if (answer !== undefined || parsed.kind !== 'run') return answer ?? 0;
      return prepare(parsed.line, io, nodeName);
    },
  });
}

/** Runs `drbdadm ARGV...` (argv without the program name); the result is the exit code. */
export async function runDrbdadm(argv: readonly string[], io: DrbdadmIo): Promise<number> {
  const nodeName = hostName(io);
  const driver = driverVersion(io.env);
  if (driver.startsWith('8.')) {
    io.beforeRunning?.(true);
    return executeLegacyProgram(driver, argv, io);
  }
  const version: ProgramVersion = { utilities: utilitiesVersion, build: buildText(), driver };
  const words = argv.map(bytes);
  const extra = findExtraCommand(words);
  if (extra !== undefined) return runExtra(extra, io, nodeName, version);
  const explained =
    words[0] === 'help' && words[1] !== undefined ? findExtraCommand(words.slice(1)) : undefined;
  if (explained !== undefined) {
    io.stdout(moreCommands().extraHelp(io.programName, explained.name));
    return 0;
  }
  const parsed = parseCommandLine(words, io.programName, port, io.env.POSIXLY_CORRECT === undefined);
  const answer = answerAtOnce(parsed, io, version);
  if (answer !== undefined || parsed.kind !== 'run') return answer ?? 0;
  return runCommand(parsed.line, io, nodeName);
}

declare const __UDRBD_VERSION__: string | undefined;

function buildText(): string {
  const version = typeof __UDRBD_VERSION__ === 'string' ? __UDRBD_VERSION__ : 'unknown';
  return `none, udrbd ${version} in user space`;
}

/** Directory of the launcher that runs us, links resolved. */
export function launcherDirectory(script: string | undefined): string {
  try {
    return path.dirname(fs.realpathSync.native(script ?? ''));
  } catch {
    return '';
  }
}
