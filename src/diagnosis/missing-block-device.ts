/** A volume that should have a /dev/drbdN, and has none. */
import { type MissingBlockDevice } from '../contract/refusals';
import { drbdadm, inTurn } from './commands';
import { type Case, type Finding, Weight } from './finding';

const NBD_ONLY = 'If you use NBD only, set UDRBD_BLOCK_DEVICES=no for the daemon.';

/** drbdadm looks for these words in the answer to `new-minor`, and fails when it has done all the rest. */
export const NOT_CREATED = 'could not be created';

export const missingDeviceText = ({ node, reason, hasFailed }: MissingBlockDevice): string =>
  `${node} ${hasFailed ? NOT_CREATED : 'does not exist'}: ${reason}. The volume replicates, and is served over NBD. ` +
  `A container needs /dev/fuse, /dev/loop-control, access to the loop devices, SYS_ADMIN and MKNOD. ${NBD_ONLY}`;

export const missingDeviceFindings = ({ facts, resource }: Case): readonly Finding[] =>
  (facts?.volumes ?? []).flatMap(({ missingBlockDevice: missing }) =>
    missing === undefined
      ? []
      : {
          id: 'no-block-device',
          weight: missing.hasFailed ? Weight.Degraded : Weight.Note,
          title: `${missing.node} is missing`,
          meaning: missingDeviceText(missing),
          steps: missing.hasFailed
            ? [
                {
                  first: 'remove that cause',
                  command: inTurn(drbdadm('down', resource.name), drbdadm('up', resource.name)),
                  effect: 'creates the block device again',
                },
              ]
            : [],
        },
  );
