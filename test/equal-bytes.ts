/** Jest compares bytes as it does properties, a second for each megabyte. Bytes that differ are still left to it. */
import { isUint8Array } from 'node:util/types';
import { expect } from '@jest/globals';

function areEqualBytes(one: unknown, two: unknown): true | undefined {
  const isAlike = isUint8Array(one) && isUint8Array(two) && one.constructor === two.constructor;
  return isAlike && Buffer.compare(one, two) === 0 ? true : undefined;
}

expect.addEqualityTesters([areEqualBytes]);
