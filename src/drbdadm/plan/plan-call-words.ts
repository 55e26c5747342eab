/** One call of a plan in words: what it is about, and what it changes of what runs. */
import {
  type Config,
  type Connection,
  type OptionList,
  type Resource,
  type Volume,
} from '../../config/model';
import { findOption, type OptionContext } from '../../options/catalogue';
import { defaultText } from '../../options/value';
import { isStandAlone } from '../adjust/adjust-connections';
import { differingOptions } from '../adjust/compare-options';
import { type BackEndCall } from '../planning/plan';

export interface CallWords {
  readonly command: string;
  /** What the lines are about. */
  readonly title: string;
  readonly lines: readonly string[];
  /** The connection of the call, if it is about one. */
  readonly peer?: { readonly name: string; readonly running: Connection | undefined };
}

const NOWHERE = { file: '', display: '', line: 0 };

/** The options among the words of a call. */
function givenOptions(words: readonly string[]): OptionList {
  return words.flatMap((word) => {
    const [, name, value] = /^--([^=]+)=(.*)$/s.exec(word) ?? [];
    if (name === undefined || value === undefined) return [];
    return [{ name, value, inherited: false, implied: false, unknown: false, origin: NOWHERE }];
  });
}

/** `~ NAME OLD -> NEW` where it runs, else `+ NAME NEW`. */
function optionLines(
  context: OptionContext,
  running: OptionList | undefined,
  words: readonly string[],
  leftOut: readonly string[] = [],
): readonly string[] {
  return differingOptions(context, running ?? [], givenOptions(words))
    .filter(({ name }) => !leftOut.includes(name))
    .map(({ name, running: before, configured }) => {
      const spec = findOption(context, name);
      const fallback = (spec === undefined ? undefined : defaultText(spec)) || 'none';
      const shown = (value?: string): string =>
        name === 'shared-secret' && value ? '(secret)' : (value ?? fallback);
      return running === undefined
        ? `+ ${name} ${shown(configured)}`
        : `~ ${name} ${shown(before)} -> ${shown(configured)}`;
    });
}

/** Remembers what the calls before have made: names of peers, numbers of volumes. */
export class CallNarrator {
  private readonly peers = new Map<string, string>();
  private readonly volumes = new Map<string, string>();
  private readonly made = new Set<string>();

  /** `running`: undefined where the plan was made without asking. */
  constructor(private readonly running: Config | undefined) {}

  /** Undefined: there are no words for it but its own. */
  words(call: BackEndCall): CallWords | undefined {
    if (call.tool !== 'drbdsetup') return undefined;
    const [command = ''] = call.words;
    if (command === 'new-resource') this.made.add(call.resource);
    // What is changed there is not known.
    const isUnknown = this.running === undefined && !this.made.has(call.resource);
    if (isUnknown && /^resize$|-options$/.test(command)) return undefined;
    const resource = this.running?.resources.find(({ name }) => name === call.resource);
    const found =
      this.ofResource(command, call, resource) ??
      this.ofVolume(command, call, resource) ??
      this.ofConnection(command, call, resource);
    return found === undefined ? undefined : { command, ...found };
  }

  private ofResource(
    command: string,
    { resource: title, words }: BackEndCall,
    running: Resource | undefined,
  ): Omit<CallWords, 'command'> | undefined {
    switch (command) {
      case 'new-resource':
        return {
          title,
          lines: [
            `+ start it with node-id ${words[2]}`,
            ...optionLines('resource_options', undefined, words),
          ],
        };
      case 'resource-options':
        return { title, lines: optionLines('resource_options', running?.options.resource ?? [], words) };
      case 'down':
        return { title, lines: ['- stop it'] };
      default:
        return undefined;
    }
  }

  private ofVolume(
    command: string,
    { resource, words }: BackEndCall,
    running: Resource | undefined,
  ): Omit<CallWords, 'command'> | undefined {
    const minor =
      (command === 'new-minor' ? words[2] : words.find((word, at) => at > 0 && /^\d+$/.test(word))) ?? '';
    const volume = running?.me?.volumes.find((candidate) => String(candidate.minor) === minor);
    const lines = volumeLines(command, words, volume);
    if (lines === undefined) return undefined;
    if (command === 'new-minor') this.volumes.set(minor, words[3] ?? '');
    const vnr = this.volumes.get(minor) ?? volume?.vnr;
    return { title: `${resource}, ${vnr === undefined ? '' : `volume ${vnr}, `}minor ${minor}`, lines };
  }

  private ofConnection(
    command: string,
    { resource, words }: BackEndCall,
    running: Resource | undefined,
  ): Omit<CallWords, 'command'> | undefined {
    const [, , nodeId = '', vnr = ''] = words;
    const connection = running?.connections.find(
      (candidate) => (candidate.peer?.nodeId ?? candidate.peerNodeId) === nodeId,
    );
    const lines = connectionLines(command, words, connection);
    if (lines === undefined) return undefined;
    const key = `${resource} ${nodeId}`;
    const named = command === 'new-peer' ? givenOptions(words) : (connection?.netOptions ?? []);
    const name =
      named.find((option) => option.name === '_name')?.value ?? this.peers.get(key) ?? `node ${nodeId}`;
    this.peers.set(key, name);
    const about = command === 'peer-device-options' ? `, volume ${vnr}` : '';
    return {
      title: `${resource}, connection to ${name}${about}`,
      lines,
      peer: { name, running: connection },
    };
  }
}

/** As `attach` is told: behind the disk come the device of the meta-data and the index. */
function metaDataPlace([, , , device = '', index = '']: readonly string[]): string {
  if (index === 'internal') return index;
  return `on ${device}${index === 'flexible' ? '' : ` [${index}]`}`;
}

function volumeLines(
  command: string,
  words: readonly string[],
  running: Volume | undefined,
): readonly string[] | undefined {
  const options = running?.diskOptions;
  switch (command) {
    case 'new-minor':
      return ['+ make the device', ...optionLines('device_options', undefined, words)];
    case 'del-minor':
      return ['- remove the device'];
    case 'attach':
      return [
        `+ attach ${words[2]}, meta-data ${metaDataPlace(words)}`,
        ...optionLines('attach', options, words),
      ];
    case 'detach':
      return [`- detach ${running?.disk ?? 'its disk'}`];
    case 'disk-options':
      // `resize` changes the size.
      return optionLines('attach', options ?? [], words, ['size']);
    case 'resize': {
      const size = givenOptions(words).find(({ name }) => name === 'size')?.value;
      const before = options?.find(({ name }) => name === 'size')?.value;
      return [`~ size ${before ?? 'of the disk'} -> ${size ?? 'of the disk'}`];
    }
    default:
      return undefined;
  }
}

function netOptionLines(words: readonly string[], running: Connection | undefined): readonly string[] {
  const setWithConnection = ['transport', 'load-balance-paths'];
  const lines = optionLines('show_net_options', running?.netOptions ?? [], words, setWithConnection);
  const isRefused =
    running !== undefined && !isStandAlone(running) && lines.some((line) => line.startsWith('~ tls '));
  return isRefused
    ? [...lines, "! this will be refused: tls changes only after 'drbdadm disconnect'"]
    : lines;
}

function connectionLines(
  command: string,
  words: readonly string[],
  running: Connection | undefined,
): readonly string[] | undefined {
  switch (command) {
    case 'new-peer':
      return [
        '+ make the connection',
        ...optionLines('show_net_options', running?.netOptions, words, ['_name']),
      ];
    case 'del-peer':
      return ['- remove the connection'];
    case 'net-options':
      return netOptionLines(words, running);
    case 'peer-device-options': {
      const device = running?.peerDevices.find(({ vnr }) => String(vnr) === words[3]);
      return optionLines(
        'peer_device_options',
        running === undefined ? undefined : (device?.options ?? []),
        words,
      );
    }
    case 'new-path':
      return [`+ path ${words.slice(3, 5).join(' -> ')}`];
    case 'del-path':
      return [`- path ${words.slice(3, 5).join(' -> ')}`];
    case 'connect':
      return ['+ connect'];
    case 'disconnect':
      return ['- disconnect'];
    default:
      return undefined;
  }
}
