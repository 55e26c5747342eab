/**
 * A short history in which a link is down, so that a third node forwards the two-phase commits. A second fault interrupts a promotion, a
 * connect or another change at one of its packets.
 */
import { parseHistory } from '../history/parse-history';
import { playManaged } from '../managed/play-managed';
import { RandomStream } from '../world/random-stream';
import { type drawHistory } from './draw-history';

/** X, Y and Z are three different nodes. The last step is the one that is interrupted. */
const CHANGES = [
  'stop-service; cut X Y; start-service',
  'cut X Y; stop-service',
  'cut X Y; heal X Y',
  'isolate X; heal X Y',
  'disconnect X Y; connect X Y',
  'cut X Y; down X; up X',
  'cut X Y; down Z; up Z',
];
const FAULTS = ['cut X Z', 'cut Y Z', 'isolate X', 'isolate Z', 'power-off Y', 'crash Z', 'freeze Z'];

export const drawInterruption: typeof drawHistory = (layout, seed) => {
  const random = RandomStream.fromSeed(seed);
  const { layout: managed } = parseHistory(layout.join(';'));
  const packet = 1 + random.below(random.pick([3, 7]) * managed.nodes.length);
  const change = `${random.chance(0.3) ? 'idle; ' : ''}${random.pick(CHANGES)}, until packet ${packet}`;
  let text = `${change}; ${random.pick(FAULTS)}; start-service,; busy`;
  const letters = managed.nodes.map((_, index) => String.fromCharCode(97 + index));
  for (const name of 'XYZ')
    text = text.replaceAll(name, letters.splice(random.below(letters.length), 1).join());
  const { findings } = playManaged(managed, parseHistory([...layout, text].join(';')).steps);
  return { lines: text.split('; '), findings, drawn: { faults: 2, operations: 1 } };
};
