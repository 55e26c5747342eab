import { findingOn } from '../../simulation/on-layout';

describe.each([
  ['three-disks', 'a', 'c'],
  ['two-disks-client', 'c', 'a'],
])(
  'on %s, a resync does not undo a write that is still on its way to the source',
  (layout, primary, source) => {
    const targetHasWrite = [
      `pause-sync ${source} b; pause-sync ${primary} b; pull b; mend b`,
      `lag ${primary} ${source} 358 data,; wait, 9 ms`,
    ];

    test.each([
      ['disconnects from the Primary', `disconnect b ${primary}`],
      ['loses the Primary', `cut b ${primary}`],
      ['restarts before the Primary has missed it', `unplug ${primary} b,; crash b`],
    ])('if the target %s', (_name, loss) => {
      const steps = [...targetHasWrite, `${loss}, 1 ms`, `resume-sync ${source} b; resume-sync ${primary} b`];
      expect(findingOn(layout, ...steps)).toBeUndefined();
    });
  },
);
