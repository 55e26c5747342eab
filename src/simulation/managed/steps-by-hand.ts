/** The steps of a history without `manager`: it says itself who is Primary, and what is written. */
import { sectorsPerBlock } from '../checker/tagged-sectors';
import { isDone } from '../cluster/node';
import { roleRequest } from '../cluster/requests';
import { type Arguments } from '../history/arguments';
import { onHost, type Steps } from '../history/steps';
import { type ManagedApplication } from './managed-application';
import { type ManagedCluster } from './managed-cluster';
import { type ManagedNode } from './managed-node';
import { type Range } from './write-ledger';

/** Nothing is left to chance in such a history, so it can name the completed writes that it may lose. All others count as flushed. */
export function demandCompletedWrites({ ledger, layout }: ManagedCluster): void {
  ledger.flushed(ledger.completedWrites.filter(({ id }) => layout.mayLose?.includes(id) !== true));
}

const ignore = (): void => undefined;
const blockOf = (args: Arguments): Range => ({
  first: args.number() * sectorsPerBlock,
  count: sectorsPerBlock,
});

/** The application goes on after an I/O error. */
const request =
  (send: (application: ManagedApplication, args: Arguments<ManagedCluster>) => void) =>
  ({ application }: ManagedNode, args: Arguments<ManagedCluster>): boolean => {
    if (!application.isOpen || application.isClosing) return false;
    application.ignoreFailure();
    send(application, args);
    return true;
  };

export const stepsByHand: Steps<ManagedCluster> = onHost<ManagedCluster>({
  primary: (node) =>
    node.isIdle &&
    !node.isPrimary &&
    !node.application.isOpen &&
    node.diskState === node.healthyDisk &&
    node.ask(roleRequest('primary'), (reply) => isDone(reply) && node.application.start(ignore)),
  secondary: (node) =>
    node.application.isOpen && node.application.stopWhenDone(() => node.ask(roleRequest('secondary'))),
  write: request((application, args) => application.write('write', blockOf(args), ignore)),
  flush: request((application) => application.flush(0, ignore)),
  read: request((application, args) => {
    demandCompletedWrites(args.cluster);
    application.readRange(blockOf(args), ignore);
  }),
});
