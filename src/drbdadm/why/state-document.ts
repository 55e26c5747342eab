/** The states of a host as JSON: what `why --state` prints for `why --cluster`, and what a report keeps. */
import { eventInText } from '../report/event-in-text';
import { decodeServerMessage } from '../../channel/message-codec';
import { type HostState } from '../../diagnosis/host-state';
import { isVolumeRecord } from '../../host-files/scrub/records';
import { isNotifyRecord } from '../../health/state-files';

const FORMAT = 1;

export const stateDocument = (states: readonly HostState[]): string =>
  `${JSON.stringify({ format: FORMAT, states })}\n`;

type Check = (value: unknown) => boolean;
const isText: Check = (value) => typeof value === 'string';
const isFlag: Check = (value) => typeof value === 'boolean';
const isUuid: Check = (value) => typeof value === 'string' && /^[0-9A-F]{16}$/i.test(value);
const listOf =
  (check: Check): Check =>
  (value) =>
    Array.isArray(value) && value.every(check);
const optional =
  (check: Check): Check =>
  (value) =>
    value === undefined || check(value);
const shape =
  (fields: Readonly<Record<string, Check>>): Check =>
  (value) =>
    typeof value === 'object' &&
    value !== null &&
    Object.entries(fields).every(([name, check]) => check(Reflect.get(value, name)));
/** Parts that the daemon has sent are checked as its messages are. Throws ControlError. */
const sentAs =
  (message: (value: unknown) => object): Check =>
  (value) =>
    decodeServerMessage(JSON.stringify({ id: 0, ...message(value) })).type !== 'closing';

const isGeneration = shape({
  current: isUuid,
  bitmap: listOf(isUuid),
  history: listOf(isUuid),
  isConsistent: isFlag,
});
const isNode = shape({ name: isText, nodeId: Number.isInteger, runsOn: optional(listOf(isText)) });
const isPeer: Check = (value) => isNode(value) && shape({ proxyOn: optional(isText) })(value);
const isVolume = shape({
  volume: Number.isInteger,
  hasDisk: isFlag,
  stored: optional(
    (value) => value === 'no-meta-data' || value === 'v08' || value === 'unreadable' || isGeneration(value),
  ),
});
const isSpace = shape({
  volume: Number.isInteger,
  path: isText,
  free: Number.isFinite,
  total: Number.isFinite,
  promised: Number.isFinite,
});
const isHold = optional(shape({ reason: isText, command: isText }));
const isDuties = shape({
  wanted: shape({
    manager: optional(isText),
    mount: optional(isText),
    mountOptions: isText,
    services: listOf(isText),
    address: optional(isText),
    backup: optional(isText),
    since: Number.isSafeInteger,
  }),
  units: optional(
    (value) =>
      shape({})(value) && Object.values(value as object).every(shape({ active: isText, enabled: isText })),
  ),
  mounts: listOf(shape({ point: isText, used: optional(Number.isFinite), free: optional(Number.isFinite) })),
  backupAt: optional(Number.isFinite),
  backupsSince: optional(Number.isFinite),
  notified: optional(isNotifyRecord),
});
const isState = shape({
  duties: optional(isDuties),
  unknownName: optional(listOf(isText)),
  mountHolders: optional(listOf(isText)),
  pacemaker: optional(shape({ keptDown: isHold, servicesStopped: isHold, failed: optional(isText) })),
  name: isText,
  host: isText,
  resource: optional(sentAs((snapshot) => ({ type: 'part', snapshot }))),
  events: sentAs((entries) => ({ type: 'journal', entries })),
  facts: optional(sentAs((facts) => ({ type: 'facts', facts: [facts] }))),
  openers: optional(sentAs((openers) => ({ type: 'openers', openers }))),
  space: optional(listOf(isSpace)),
  scrub: optional(listOf(isVolumeRecord)),
  syntaxError: optional(isText),
  deletedDisks: optional(listOf(isText)),
  scrubProblem: optional(isText),
  at: optional(Number.isSafeInteger),
  configured: optional(
    shape({
      nodeId: Number.isInteger,
      hosts: listOf(isNode),
      peers: listOf(isPeer),
      volumes: listOf(isVolume),
      otherOptions: optional(listOf(isText)),
      isOfInit: optional(isFlag),
      lower: optional(shape({ name: isText, isPrimary: isFlag })),
    }),
  ),
});
const isDocument = shape({ format: (value) => value === FORMAT, states: listOf(isState) });

/** Releases before 0.3 kept only the text. */
const withEvents = (state: HostState): HostState => ({
  ...state,
  events: state.events.map((entry) => {
    const event = entry.kind === 'line' && entry.event === undefined ? eventInText(entry.text) : undefined;
    return event === undefined ? entry : { ...entry, event };
  }),
});

/** Undefined: it is not such a document. A login script may have printed anything before it. */
export function readStateDocument(text: string): readonly HostState[] | undefined {
  try {
    const document: unknown = JSON.parse(/\{"format":\d+,"states":.*/.exec(text)?.[0] ?? '');
    return isDocument(document)
      ? (document as { states: readonly HostState[] }).states.map(withEvents)
      : undefined;
  } catch {
    return undefined;
  }
}
