/** Everything that changes state goes through here, one transaction per resource at a time (engine.md 2). */
import { StateCode } from '../../contract/codes';
import { DiskState } from '../../contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { peerSays } from '../facts/derived';
import { type ChangeOptions } from '../model/change-options';
import { type LoggedObject, resourceOf } from '../model/object-log';
import { type Resource } from '../model/objects';
import { copyChange, openChange, type OpenChange } from '../model/state-change';
import { staleDerivedValue, updateAdmission } from './admission';
import { checkHardRules } from './hard-rules';
import { checkInvariants } from './invariants';
import { adoptMembers, updateMembers } from './members';
import { needUuidForAbsentDisks } from './need-new-uuid';
import { sanitize } from './sanitize';
import { attachResult } from './sanitize-attach';
import { checkSoftRules } from './soft-rules';
import { logChange, logRefusal } from './state-log';

/**
 * Runs `edit`, which writes the `next` records of the resource's objects, and commits the result if the rules allow.
 * Synchronous; deferred actions follow as tasks. Returns a `StateCode`: 1 done, 2 nothing to do, below 1 refused.
 * `edit` and the finish actions must not change state themselves.
 */
export function changeState(resource: Resource, options: ChangeOptions, edit = (): void => {}): StateCode {
  const { transaction } = resource;
  const { tag = '' } = options;
  if (transaction.open) throw new Error(`state change within a state change (${tag})`);
  transaction.open = true;
  try {
    edit();
    return endChange(openChange(resource, tag), options);
  } finally {
    discardEdits(resource);
    transaction.open = false;
  }
}

/** `changeState` for fields of one object. Only `raiseDisk` makes a disk UpToDate. */
export function setState<T extends LoggedObject>(
  object: T,
  fields: Partial<T['next']> & { disk?: Exclude<DiskState, typeof DiskState.UpToDate> },
  options: ChangeOptions,
): StateCode {
  return changeState(resourceOf(object), options, () => Object.assign(object.next, fields));
}

/**
 * Quorum and the admission of I/O also depend on inputs outside the state: options, the set of peers, the peers' reports. Call this after
 * changing one of them; it commits a change only if a derived value is out of date.
 */
export function refreshDerivedState(resource: Resource, tag: string): void {
  needUuidForAbsentDisks(resource);
  if (!resource.unregistered && staleDerivedValue(resource) !== undefined)
    changeState(resource, { tag, hard: true, forceRecalc: true });
}

function endChange(change: OpenChange, options: ChangeOptions): StateCode {
  const { members } = change.resource;
  if (options.twopc === true && options.reachable !== undefined)
    adoptMembers(change.resource, options.reachable);
  const recalculates = options.forceRecalc === true || change.resource.members !== members;
  if (!recalculates && !isEdited(change) && !hasPendingResult(change)) return StateCode.NothingToDo;
  const notes = sanitize(change, options);
  const refusal =
    checkHardRules(change) ?? (options.hard === true ? undefined : checkSoftRules(change, options));
  if (refusal !== undefined) {
    if (options.verbose === true) logRefusal(change, refusal);
    return refusal;
  }
  if (options.prepare === true) return StateCode.Success;
  updateMembers(change, options);
  logChange(change);
  notes.apply();
  change.resource.host.actions.finishChange(change);
  const committed = copyChange(change);
  for (const { old, new: next } of recordsOf(change)) Object.assign(old, next);
  updateAdmission(committed);
  change.resource.host.actions.afterCommit(committed);
  checkInvariants(committed);
  return StateCode.Success;
}

/** The old and the new record of every object. */
const recordsOf = (change: OpenChange): { old: object; new: object }[] => [
  change,
  ...change.links,
  ...change.devices.flatMap((node) => [node, ...node.peers]),
];

const isEdited = (change: OpenChange): boolean =>
  recordsOf(change).some(({ old, new: next }) => {
    const values: unknown[] = Object.values(next);
    return Object.values(old).some((value, index) => value !== values[index]);
  });

/** GOT_STABLE or a result of the attach negotiation has arrived, so sanitize has to run even without an edit. */
function hasPendingResult(change: OpenChange): boolean {
  return change.devices.some(({ new: { disk }, peers }) =>
    peers.some(
      ({ peerDevice }) =>
        peerSays(peerDevice, UUID_FLAG.GOT_STABLE) ||
        (disk === DiskState.Negotiating && attachResult(peerDevice) !== undefined),
    ),
  );
}

function discardEdits(resource: Resource): void {
  resource.transaction.raised.clear();
  for (const { old, new: next } of recordsOf(openChange(resource, ''))) Object.assign(next, old);
}

/** Runs `work` as a task, after the deferred actions of everything committed so far (WAIT_COMPLETE in engine.md 2.1). */
export function afterDeferred(resource: Resource, work: () => void): void {
  resource.transaction.deferred.push(work);
  schedule(resource);
}

function schedule(resource: Resource): void {
  resource.transaction.deferredTask.soon(resource.scheduler, { run: () => drain(resource) });
}

function drain(resource: Resource): void {
  const { transaction } = resource;
  while (transaction.deferredHolds === 0) {
    const work = transaction.deferred.shift();
    if (work === undefined) return;
    work();
  }
}

/** Stops the queue behind the work that is running, until the returned function is called (once). */
export function holdDeferred(resource: Resource): () => void {
  const { transaction } = resource;
  transaction.deferredHolds++;
  return () => {
    transaction.deferredHolds--;
    if (transaction.deferred.length > 0) schedule(resource);
  };
}
