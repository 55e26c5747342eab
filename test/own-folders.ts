/** Notes every temporary folder of the tests, so that an interrupted run can be swept up (scripts/test-run.cjs). */
import fs from 'node:fs';

const NOTES = Symbol.for('udrbd.notes-folders');
const list = process.env.TEST_RUN_OF_UDRBD;

function note(folder: string): string {
  if (list !== undefined) fs.appendFileSync(list, `${fs.realpathSync(folder)}\n`);
  return folder;
}

// All test files of a worker share Node's modules.
if (!(NOTES in fs)) {
  const [now, later] = [fs.mkdtempSync, fs.promises.mkdtemp];
  Object.assign(fs, { [NOTES]: true, mkdtempSync: (prefix: string) => note(now(prefix)) });
  Object.assign(fs.promises, { mkdtemp: async (prefix: string) => note(await later(prefix)) });
}
