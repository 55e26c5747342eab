/**
 * The files of a cluster manager that a node keeps next to its resource file. They may be edited there, so a copy of each
 * shows what was applied last. Earlier releases made no such copy.
 */
import path from 'node:path';
import { comesAfter, haveOneOrigin, saysTheSame } from '../manager-history';
import { SetupError } from '../../command/setup-error';
import { type Action, actionIf } from './action';
import { type Joining } from './joining';
import { checkSafe, hasContent, putFile, readIfThere, replaceFile } from './put-file';

export const APPLIED = '.applied';

export const lastApplied = (file: string): Buffer | undefined =>
  readIfThere(file + APPLIED) ?? readIfThere(file);

/** An earlier version that says the same leaves the history as it is. */
function laterOf(file: string, content: string | Buffer): string | Buffer {
  const applied = lastApplied(file);
  const isEarlier = applied !== undefined && !comesAfter(content.toString(), applied.toString());
  return isEarlier && saysTheSame(content, applied) ? applied : content;
}

export function keep(file: string, given: string | Buffer): void {
  const content = laterOf(file, given);
  putFile(file, content);
  checkSafe(file + APPLIED, `${file + APPLIED}.new`);
  replaceFile(file + APPLIED, content, 0o600);
}

function refuseStale({ cluster, me, isByHand }: Joining, file: string, text: string, applied: string): void {
  if (comesAfter(text, applied) || (isByHand === true && haveOneOrigin(text, applied))) return;
  const name = path.basename(file);
  throw new SetupError(
    `${file} has a change that this ${name} was not made from, and would undo.\n` +
      `Copy that file from ${me.name} over this ${name}, and make your edit again, if you had one. Or make it in that file, and run on ${me.name}: udrbd apply ${cluster.name}`,
  );
}

/** Refuses to overwrite an edit that was never applied, and to undo one that was. */
export function keeping(joining: Joining, file: string, given: string | Buffer): Action[] {
  const [present, applied, content] = [readIfThere(file), lastApplied(file), laterOf(file, given)];
  if (present !== undefined && ![content, applied ?? present].some((one) => saysTheSame(one, present)))
    throw new SetupError(
      `${file} was edited by hand, and this change would overwrite that.\n` +
        `To keep the edit, run 'udrbd apply ${joining.cluster.name}' on this node, and then make your change again. To drop it: cp ${file + APPLIED} ${file}`,
    );
  if (applied !== undefined) refuseStale(joining, file, content.toString(), applied.toString());
  const isKept = hasContent(file, content) && applied?.equals(Buffer.from(content)) === true;
  return actionIf(!isKept, `write ${file}`, () => keep(file, content));
}
