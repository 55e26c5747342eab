/** drbd-utils 9.36.2, the release that udrbd follows. No distribution has it, so a variable names a source tree in which it was built. */
import path from 'node:path';

export const currentTree = process.env.UDRBD_DRBD_UTILS;
export const currentPrograms = currentTree && path.join(currentTree, 'user/v9');

/** For tests that only the suite `drbd-utils` runs. */
export const withCurrentRelease = currentTree === undefined ? test.skip : test;
