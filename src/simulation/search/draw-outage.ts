/** All nodes are off. Their disks or votes are restored, replaced or lost, and they return in any order. */
import { type ManagedCluster } from '../managed/managed-cluster';
import { type RandomStream } from '../world/random-stream';

const MISHAPS = [
  'restore',
  'restore',
  'restore',
  'restore-disk',
  'restore-votes',
  'lose-votes',
  'swap-disk',
  'reinstall',
];

/** Steps that turn out to be impossible are left out, such as the destruction of the last disk with a write. */
export function drawOutage({ nodes, files }: ManagedCluster, random: RandomStream): string[] {
  const letters = nodes.filter((node) => !files.isSpare(node)).map(({ letter }) => letter);
  const shuffled = (): string[] =>
    letters
      .map((letter) => ({ letter, turn: random.fraction() }))
      .sort((one, two) => one.turn - two.turn)
      .map(({ letter }) => letter);
  const sometimes = (share: number, ...steps: string[]): string[] => (random.chance(share) ? steps : []);
  const [absent = '', first = '', ...others] = shuffled();
  const isAway = random.chance(0.5);
  const snapshots = [first, ...others, absent].flatMap((letter) =>
    sometimes(letter === first ? 1 : 0.4, `snapshot ${letter}, 0 ms`, ...sometimes(0.5, 'wait, 2000 ms')),
  );
  return [
    ...(isAway ? [`maybe power-off ${absent}`] : []),
    ...snapshots,
    'wait, 3000 ms',
    ...sometimes(0.5, 'stop-service, 2000 ms'),
    ...sometimes(isAway ? 0.4 : 0, `maybe up ${absent}, 8000 ms`),
    ...shuffled().map((letter) => `maybe power-off ${letter},`),
    ...shuffled().flatMap((letter) =>
      sometimes(letter === first ? 1 : 0.5, `maybe ${random.pick(MISHAPS)} ${letter},`),
    ),
    ...sometimes(0.5, 'start-service,'),
    ...shuffled().map((letter) => `maybe up ${letter}`),
  ];
}
