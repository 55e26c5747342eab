/**
 * A short history in which the Primary keeps only its link to one node, and so depends on what that node reports and forwards. One stream
 * of that link is far behind, and that node loses the others too, at some packet of the two-phase commits.
 */
import { parseHistory } from '../history/parse-history';
import { playManaged } from '../managed/play-managed';
import { RandomStream } from '../world/random-stream';
import { type drawHistory } from './draw-history';

export const drawLastLink: typeof drawHistory = (layout, seed) => {
  const random = RandomStream.fromSeed(seed);
  const { layout: managed } = parseHistory(layout.join(';'));
  const primary = layout.findLast((line) => line.startsWith('manager '))?.at(-1);
  const peers = managed.nodes
    .map((_, index) => String.fromCharCode(97 + index))
    .filter((one) => one !== primary);
  const neighbour = random.pick(peers);
  const cutOff = (node: string | undefined): string[] => {
    const verb = random.pick(['cut', 'cut', 'unplug']);
    return peers.filter((other) => other !== neighbour).map((other) => `${verb} ${node} ${other},`);
  };
  const link = random.pick([`${neighbour} ${primary}`, `${neighbour} ${primary}`, `${primary} ${neighbour}`]);
  const lines = [
    `luck ${random.between(1, 99_999)}`,
    `lag ${link} ${random.between(100, 400)} ${random.pick(['data', 'data', 'control'])},`,
    ...cutOff(primary),
    `wait, until packet ${1 + random.below(random.pick([3, 7]) * managed.nodes.length)}`,
    ...cutOff(neighbour),
  ];
  const history = parseHistory([...layout, ...lines].join(';'));
  const { findings } = playManaged(history.layout, history.steps);
  return { lines, findings, drawn: { faults: Infinity, operations: Infinity } };
};
