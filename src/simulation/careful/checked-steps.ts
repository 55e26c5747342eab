/** The steps of a history without a manager: it also says who is Primary and what is written. The operator is careful. */
import { downRequest } from '../cluster/requests';
import { commonSteps, onHost, type Steps } from '../history/steps';
import { sectorsPerBlock as block } from '../checker/tagged-sectors';
import { demote, promotable, promote } from './change-roles';
import { type CheckedCluster } from '../checker/checked-cluster';

export const checkedSteps: Steps<CheckedCluster> = {
  ...onHost<CheckedCluster>({
    write: ({ application }, args) => application.write(args.number() * block, block, 'write'),
    read: ({ application }, args) => application.isOpen && application.read(args.number() * block, block),
    flush: ({ application }) => application.isOpen && application.flush(),
    primary: (node, { cluster }) => promotable(cluster).includes(node) && promote(node),
    secondary: (node) => node.application.isOpen && !node.changingRole && demote(node),
    down: (node) =>
      node.isIdle &&
      !node.isPrimary &&
      !node.application.isBusy &&
      node.ask(downRequest, () => node.stop('process-killed')),
  }),
  ...commonSteps,
};
