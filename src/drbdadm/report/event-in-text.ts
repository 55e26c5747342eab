/** The event behind a line that has none: one of the kernel module, or of a report that an earlier release wrote. */
import { StateCode, stateCodeText } from '../../contract/codes';
import { CHANGED, type LoggedEvent } from '../../contract/logged-events';

const PLAIN = [
  [/^Split-Brain detected.*unresolved/, 'split-brain'],
  [/^Unrelated data/, 'unrelated-data'],
  [/^Peer sent bogus sizes/, 'bogus-sizes'],
  [/^Online verify found .* out of sync/, 'differences-found'],
  [/^PingAck did not arrive/, 'ping-timeout'],
  [/sending time expired/, 'send-timeout'],
  [/^The peer has not confirmed the new current UUID/, 'uuid-timeout'],
  [/^Remote failed to /, 'request-timeout'],
  [/^timeout while waiting for feature packet/, 'handshake-timeout'],
] as const;

function changeIn(text: string): LoggedEvent | undefined {
  if (!/^[a-z_-]+\( /.test(text)) return undefined;
  const changes = [...text.matchAll(/([a-z_-]+)\( (.*?) -> (.*?) \)/g)].flatMap(
    ([, name, from = '', to = '']) => {
      const what = CHANGED.find((one) => one === name);
      return what === undefined ? [] : { what, from, to };
    },
  );
  return changes.length === 0
    ? undefined
    : { kind: 'change', changes, cause: / \[(.*)\]$/.exec(text)?.[1] ?? '' };
}

/** Older modules print only its words. */
const codeIn = (text: string): number =>
  Number(
    /\((-\d+)\)$/.exec(text)?.[1] ??
      Object.values(StateCode).find((code) => text.endsWith(`: ${stateCodeText(code)}`)) ??
      0,
  );

/** `text`: without the prefix of the line. */
export function eventInText(text: string): LoggedEvent | undefined {
  if (text.startsWith('State change failed')) return { kind: 'change-refused', code: codeIn(text) };
  const [, program, verb, reason = ''] =
    /^Refused to let (.+ \(pid \d+\)) (read|write): (.+)$/.exec(text) ?? [];
  if (program !== undefined) return { kind: 'open-refused', program, isWrite: verb === 'write', reason };
  const [, helper, exitCode] = /(\S+) (?:exit code|helper broken, returned) ([1-9]\d*)/.exec(text) ?? [];
  if (helper !== undefined) return { kind: 'helper-failed', helper, exitCode: Number(exitCode) };
  const kind = PLAIN.find(([pattern]) => pattern.test(text))?.[1];
  return kind === undefined ? changeIn(text) : { kind };
}
