/** Who has a resource open, as text. */
import { type DeviceOpener, openerName } from '../../contract/openers';
import { clock } from '../../diagnosis/quantities';

/** For a column: a writer if there is one, and how many more there are. */
export function openersInShort(openers: readonly DeviceOpener[]): string {
  const first = openers.find(({ writable }) => writable) ?? openers[0];
  if (first === undefined) return '';
  return `${first.command}${first.pid === 0 ? '' : `:${first.pid}`}${openers.length > 1 ? ` +${openers.length - 1}` : ''}`;
}

export const openerLines = (openers: readonly DeviceOpener[]): readonly string[] =>
  openers.map(
    (one) =>
      `/dev/drbd${one.minor} is open: ${openerName(one)} ${one.writable ? 'writes' : 'reads'}, since ${clock(one.since)}`,
  );
