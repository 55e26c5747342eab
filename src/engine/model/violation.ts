/** The engine has found itself in a state that its rules exclude: a defect of udrbd, never of a peer or an operator. */
import { logLine } from './object-log';
import { type Resource } from './objects';

export function reportViolation(resource: Resource, invariant: string): void {
  const { settings, ports } = resource.host;
  if (settings.onViolation === 'throw')
    throw new Error(`invariant violated on ${settings.nodeName}: ${invariant}`);
  if (settings.onViolation === undefined || resource.violation === invariant) return;
  resource.violation = invariant;
  const advice =
    'This is a defect of udrbd: please report it with `udrbd report`, then `drbdadm down` and `drbdadm up`.';
  logLine(resource, 'alert', `Invariant violated: ${invariant}. Suspending I/O and disconnecting. ${advice}`);
  ports.scheduler.soon({ run: () => resource.host.actions.isolate(resource) });
}

/** Called when the operator resumes I/O. */
export function forgetViolation(resource: Resource): void {
  resource.violation = undefined;
}
