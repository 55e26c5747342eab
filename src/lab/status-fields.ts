/** The fields that `lab wait` can wait for, and the values that each can have. */
import { ConnectionState, DiskState, ReplicationState, Role, WriteOrdering } from '../contract/states';

/** A list: one of these words. `reasons`: `no`, or some of these words with commas between them. */
export type Values = 'flag' | 'number' | 'text' | readonly string[] | { readonly reasons: readonly string[] };

const each = (names: string, values: Values): readonly (readonly [string, Values])[] =>
  names.split(/\s+/).map((name) => [name, values]);

export const SUSPENSIONS = ['user', 'no-data', 'fencing', 'quorum'];

export const statusFields: ReadonlyMap<string, Values> = new Map([
  ...each('role peer-role', Object.keys(Role)),
  ...each('disk peer-disk', Object.keys(DiskState)),
  ...each('connection', Object.keys(ConnectionState)),
  ...each('replication', Object.keys(ReplicationState)),
  ...each(
    'write-ordering',
    Object.keys(WriteOrdering).map((name) => name.toLowerCase()),
  ),
  ...each('state', ['up', 'stopped', 'off', 'down']),
  ...each('reads', ['fail']),
  ...each('writes', ['fail', 'full']),
  ...each('flushes', ['lie']),
  ...each('suspended', { reasons: SUSPENSIONS }),
  ...each('resync-suspended', { reasons: ['user', 'peer', 'dependency', 'max-parallel'] }),
  ...each('blocked', { reasons: ['upper', 'lower'] }),
  ...each('name address family file volume backing_dev', 'text'),
  ...each(
    `quorum open client peer-client congested tls established force-io-failures hangs has-sync-details
     has-online-verify-details suspended-user suspended-no-data suspended-fencing suspended-quorum`,
    'flag',
  ),
  ...each(
    `pid delay node-id peer-node-id minor port size read written al-writes bm-writes upper-pending lower-pending
     ap-in-flight rs-in-flight received sent out-of-sync pending unacked percent-in-sync percent-resync-done
     rs-total rs-dt-start-ms rs-paused-ms rs-dt0-ms rs-db0-sectors rs-dt1-ms rs-db1-sectors rs-failed rs-same-csum
     ov-start-sector ov-stop-sector ov-position ov-left ov-skipped want estimated-seconds-to-finish`,
    'number',
  ),
]);

/** The JSON has `disk-state` where the text has `disk`, and so on. */
export const fieldName = (word: string): string =>
  word === 'done' ? 'percent-resync-done' : word.replace(/(?<=disk|connection|replication)-state$/, '');

const YES = ['yes', 'true'];
const NO = ['no', 'false'];

/** What a field with these values can be, for a message. */
export function valuesText(values: Values): string {
  if (typeof values === 'string') return values === 'flag' ? 'yes or no' : `a ${values}`;
  return 'reasons' in values ? `no, yes, ${values.reasons.join(', ')}` : values.join(', ');
}

/** The test for the value that a user has written; undefined if the field can never have it. */
export function matcher(values: Values, wanted: string): ((value: string) => boolean) | undefined {
  if (values === 'text') return (value) => value === wanted;
  if (values === 'number')
    return /^\d+(\.\d+)?$/.test(wanted) ? (value) => Number(value) === Number(wanted) : undefined;
  if (values !== 'flag' && !('reasons' in values))
    return values.includes(wanted) ? (value) => value === wanted : undefined;
  if ([...YES, ...NO].includes(wanted)) return (value) => NO.includes(value) === NO.includes(wanted);
  const reasons = wanted.split(',');
  if (values === 'flag' || !reasons.every((reason) => values.reasons.includes(reason))) return undefined;
  return (value) => reasons.every((reason) => value.split(',').includes(reason));
}
