/**
 * The files of a cluster manager that a node keeps next to its resource file. They may be edited there, so a copy of each
 * shows what was applied last. Earlier releases made no such copy.
 */
import { type Cluster } from '../cluster';
import { SetupError } from '../setup-error';
import { type Action, actionIf } from './action';
import { checkSafe, hasContent, putFile, readIfThere, replaceFile } from './put-file';

export const APPLIED = '.applied';

export const lastApplied = (file: string): Buffer | undefined =>
  readIfThere(file + APPLIED) ?? readIfThere(file);

export function keep(file: string, content: string | Buffer): void {
  putFile(file, content);
  checkSafe(file + APPLIED, `${file + APPLIED}.new`);
  replaceFile(file + APPLIED, content, 0o600);
}

/** Refuses to overwrite an edit that was never applied. */
export function keeping({ name }: Cluster, file: string, content: string | Buffer): Action[] {
  const [present, applied, isSame] = [readIfThere(file), lastApplied(file), hasContent(file, content)];
  if (!isSame && present !== undefined && applied?.equals(present) === false)
    throw new SetupError(
      `${file} was edited by hand, and this change would overwrite that.\n` +
        `To keep the edit, run 'udrbd apply ${name}' on this node, and then make your change again. To drop it: cp ${file + APPLIED} ${file}`,
    );
  return actionIf(!isSame || applied?.equals(Buffer.from(content)) !== true, `write ${file}`, () =>
    keep(file, content),
  );
}
