/**
 * The files of a cluster manager that a node keeps next to its resource file. They may be edited there, so a copy of each
 * shows what was applied last. Earlier releases made no such copy.
 */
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

export const keeping = (file: string, content: string | Buffer): Action[] =>
  actionIf(
    !hasContent(file, content) || lastApplied(file)?.equals(Buffer.from(content)) !== true,
    `write ${file}`,
    () => keep(file, content),
  );
