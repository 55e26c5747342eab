/**
 * What happened to each resource: the lines of the log that tell of changes or complain, and what was asked for. In memory,
 * and bounded: for each resource the last entries, fewer where there are many resources.
 */
import { type LoggedEvent } from '../contract/logged-events';
import { type JournalEntry, type JournalLine, type JournalRequest } from '../contract/journal';
import { isSuccess } from '../contract/codes';
import { type ControlCommand, type ControlReply, type ControlRequest } from '../contract/requests';

/** Entries of all resources together, as long as that leaves each one a few. */
const ALL = 20_000;
const MOST = 200;
const FEWEST = 20;
/** Resources that are remembered, also those that are gone. */
const RESOURCES = 20_000;
/** What comes again after so few others, as every few seconds while a peer is refused, is counted and not kept again. */
const ROUND = 12;
const LONGEST_TEXT = 300;

/** What begins a line: `drbd RES[/VOLUME drbdMINOR][ PEER]: `. */
const PREFIX = /^drbd ([^\s/:]+)(?:\/(\d+) drbd\d+)?(?: (.+?))?: /;

/** Commands that change what runs; all others configure it. */
const TOLD: ReadonlySet<ControlCommand> = new Set<ControlCommand>([
  'primary',
  'secondary',
  'attach',
  'detach',
  'connect',
  'disconnect',
  'del-peer',
  'down',
  'invalidate',
  'invalidate-remote',
  'outdate',
  'suspend-io',
  'resume-io',
  'pause-sync',
  'resume-sync',
  'verify',
  'resize',
  'new-current-uuid',
]);

type Draft = Omit<JournalLine, 'at' | 'times'> | Omit<JournalRequest, 'at' | 'times'>;

const isSame = (a: Draft, b: Draft): boolean =>
  a.kind === 'line' && b.kind === 'line'
    ? a.text === b.text && a.peer === b.peer && a.volume === b.volume
    : a.kind === 'request' &&
      b.kind === 'request' &&
      a.command === b.command &&
      a.code === b.code &&
      a.peerNodeId === b.peerNodeId &&
      a.volume === b.volume;

export class Journal {
  private readonly histories = new Map<string, JournalEntry[]>();

  constructor(private readonly clock: () => number = Date.now) {}

  /** A line of the log, with its prefix. */
  addLine(level: string, line: string, event?: LoggedEvent): void {
    if (level === 'debug' || (level === 'info' && event === undefined)) return;
    const match = PREFIX.exec(line);
    const text = line.slice(match?.[0].length);
    if (match === null) return;
    const [, resource = '', volume, peer] = match;
    this.add(resource, {
      kind: 'line',
      isComplaint: level !== 'info',
      ...(volume === undefined ? {} : { volume: Number(volume) }),
      ...(peer === undefined ? {} : { peer }),
      text: text.slice(0, LONGEST_TEXT),
      ...(event && { event }),
    });
  }

  /** `at`: when it was asked for, which is before what came of it. */
  addRequest(request: ControlRequest, { code, infoTexts }: ControlReply, at: number): void {
    if (!TOLD.has(request.command)) return;
    const about = 'resource' in request ? request.resource : minorKey(request.minor);
    const draft = {
      kind: 'request',
      command: request.command,
      ...('peerNodeId' in request ? { peerNodeId: request.peerNodeId } : {}),
      ...('volume' in request ? { volume: request.volume } : {}),
      ...('minor' in request ? { minor: request.minor } : {}),
      code,
      infoTexts: isSuccess(code) ? [] : infoTexts.slice(0, 4).map((text) => text.slice(0, LONGEST_TEXT)),
    } as const;
    this.add(about, draft, at);
  }

  /** Of a resource that has these minors now, oldest first. */
  of(resource: string, minors: readonly number[]): readonly JournalEntry[] {
    return [resource, ...minors.map(minorKey)]
      .flatMap((key) => this.histories.get(key) ?? [])
      .sort((a, b) => a.at - b.at);
  }

  private add(key: string, draft: Draft, at = this.clock()): void {
    const history = this.histories.get(key) ?? this.begin(key);
    const known = history.findIndex(
      (entry, index) => index >= history.length - ROUND && isSame(entry, draft),
    );
    const times = known < 0 ? 1 : (history.splice(known, 1)[0]?.times ?? 0) + 1;
    history.push({ ...draft, at, times });
    const room = Math.max(FEWEST, Math.min(MOST, Math.floor(ALL / this.histories.size)));
    if (history.length > room) history.splice(0, history.length - room);
  }

  private begin(key: string): JournalEntry[] {
    const [eldest] = this.histories.keys();
    if (this.histories.size >= RESOURCES && eldest !== undefined) this.histories.delete(eldest);
    const history: JournalEntry[] = [];
    this.histories.set(key, history);
    return history;
  }
}

/** Requests name a disk by its minor alone; no resource is called that. */
const minorKey = (minor: number): string => `/${minor}`;

const journals = new Map<string, Journal>();

/** The journal of the host with this run directory: its log writes it, its control socket shows it. */
export function journalOf(directory: string): Journal {
  const present = journals.get(directory);
  if (present !== undefined) return present;
  const made = new Journal();
  journals.set(directory, made);
  return made;
}
