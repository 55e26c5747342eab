/** Runs our commands about what runs. They ask the daemon, and compare that with the configuration. */
import os from 'node:os';
import { type LoadResult } from '../../config/load-types';
import { driverVersion } from '../../program/driver-version';
import { isTerminal } from '../../program/terminal';
import { type runDrbdsetup } from '../../drbdsetup/run';
import { configuration } from '../bundles/configuration';
import {
  type ExtraCommandLine,
  type LiveCommandName,
  plainWords,
  valuesOf,
} from '../command-line/own-command-table';
import { addressFinder } from '../host/local-addresses';
import { answerUsage } from '../help/command-help';
import { type TextOutput } from '../text-output';
import { type LocalHost } from '../why/ask-host';
import { type runDrbdmeta } from '../../drbdmeta/run';

export interface LiveIo extends TextOutput {
  readonly env: NodeJS.ProcessEnv;
  readonly programName: string;
  /** Width of the terminal that standard output is; undefined if it is none. */
  columns(): number | undefined;
  /** In this process. */
  readonly drbdsetup: typeof runDrbdsetup;
  readonly drbdmeta: typeof runDrbdmeta;
}

function load(extra: ExtraCommandLine<LiveCommandName>, { name, env }: LocalHost): LoadResult {
  return configuration().loadConfig({
    configFile: extra.configFile ?? (env.UDRBD_CONFIG || undefined),
    filesToExclude: extra.filesToExclude,
    nodeName: Buffer.from(name, 'utf8').toString('latin1'),
    inherit: true,
    driverVersion: () => driverVersion(env),
    isLocalAddress: addressFinder(),
  });
}

/** Milliseconds for which `top` and `status --watch` keep the configuration: a large one takes long to read. */
const RELOAD = 10_000;

function rememberedFor(milliseconds: number, read: () => LoadResult): () => LoadResult {
  let last: { readonly result: LoadResult; readonly at: number } | undefined;
  return () => {
    if (last === undefined || performance.now() - last.at > milliseconds)
      last = { result: read(), at: performance.now() };
    return last.result;
  };
}

/** The exit code. */
export async function runLiveCommand(extra: ExtraCommandLine<LiveCommandName>, io: LiveIo): Promise<number> {
  const answered = answerUsage(extra, io);
  if (answered !== undefined) return answered;
  const { env } = io;
  const host = env.__DRBD_NODE__ || os.hostname();
  const stdout = (text: string): void => io.stdout(Buffer.from(text, 'utf8').toString('latin1'));
  const stderr = (text: string): void => io.stderr(Buffer.from(text, 'utf8').toString('latin1'));
  const names = plainWords(extra.after, []);
  switch (extra.name) {
    case 'why':
      return why(extra, io, host, { stdout, stderr });
    case 'top':
      return top(extra, io, host);
    case 'status':
      return (await import('../top/short-status')).runStatus(names, {
        env,
        host,
        load: rememberedFor(RELOAD, () => load(extra, { name: host, env })),
        columns: io.columns(),
        short: extra.after.includes('--short'),
        watch: extra.after.includes('--watch'),
        drbdsetup: io.drbdsetup,
        stdout,
        stderr,
      });
  }
}

async function why(
  extra: ExtraCommandLine<LiveCommandName>,
  io: LiveIo,
  name: string,
  output: TextOutput,
): Promise<number> {
  const { after } = extra;
  const [source = 'host', another] = (['cluster', 'from', 'state'] as const).filter((one) =>
    after.includes(`--${one}`),
  );
  if (another !== undefined) {
    io.stderr(`drbdadm why: --${source} and --${another} do not go together\n`);
    return 1;
  }
  const { labDirectory, labHosts } = await import('../top/lab-hosts');
  const local = (host: { readonly name: string; readonly env: NodeJS.ProcessEnv }): LocalHost => ({
    ...host,
    drbdmeta: io.drbdmeta,
    load: () => load(extra, host),
  });
  const lab =
    source === 'cluster' && io.env.UDRBD_LAB ? labHosts(labDirectory(undefined, io.env), io.env) : [];
  const hostsOf = (option: string): readonly string[] => valuesOf(after, `--${option}`, option);
  return (await import('../why/why-command')).runWhy(
    {
      source,
      names: plainWords(after, ['--gone', '--keep']),
      wishes: { gone: hostsOf('gone'), keep: hostsOf('keep').at(-1) },
      isJson: after.includes('--json'),
      isCheck: after.includes('--check'),
    },
    {
      ...output,
      host: local({ name, env: io.env }),
      labHosts: (lab ?? []).map(local),
      columns: io.columns(),
    },
  );
}

async function top(extra: ExtraCommandLine<LiveCommandName>, io: LiveIo, host: string): Promise<number> {
  const { env } = io;
  if (io.columns() === undefined || !isTerminal(0)) {
    io.stderr("drbdadm top needs a terminal; use 'drbdadm status --short' instead\n");
    return 1;
  }
  if (env.TERM === 'dumb') {
    io.stderr(
      "drbdadm top: this terminal (TERM=dumb) cannot move the cursor; use 'drbdadm status --short' instead\n",
    );
    return 1;
  }
  const { labDirectory, labHosts } = await import('../top/lab-hosts');
  const { ownHost, runTop } = await import('../top/top-command');
  const directory = labDirectory(plainWords(extra.after, [])[0], env);
  const hosts = extra.after.includes('--lab') ? labHosts(directory, env) : [ownHost(host, env)];
  if (hosts === undefined) {
    io.stderr(`There is no lab in ${directory}: 'udrbd lab up' makes one.\n`);
    return 1;
  }
  return runTop(
    hosts.map((one) => ({ ...one, load: rememberedFor(RELOAD, () => load(extra, one)) })),
    !env.NO_COLOR,
  );
}
