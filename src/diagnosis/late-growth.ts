/** A ublk device that has not followed its volume's growth, because the kernel cannot resize it. */
import { type Case, type Finding, Weight } from './finding';

export const lateGrowthFindings = ({ facts }: Case): readonly Finding[] =>
  (facts?.volumes ?? []).flatMap(({ blockDevice }) =>
    blockDevice?.growsWhenClosed === true
      ? {
          id: 'grows-when-closed',
          weight: Weight.Note,
          title: `${blockDevice.node} is smaller than its volume`,
          meaning:
            'Before Linux 6.16 a ublk device cannot grow while it is in use. It grows when it is unmounted or closed. ' +
            'Devices that a daemon makes with UDRBD_BLOCK_DRIVER=loop grow at once.',
          steps: [],
        }
      : [],
  );
