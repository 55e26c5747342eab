/** Administrators do not do one kind of work at a time, so most histories have a second world, and some a third. */
import { type RandomStream } from '../world/random-stream';
import { type World } from './world';
import { WORLDS } from './worlds';

const combined = (one: World, two: World): World => ({
  ...one,
  verbs: [...one.verbs, ...two.verbs],
  tasks: [one, two].flatMap(({ tasks = [() => []] }) => tasks),
  faults: [one, two].flatMap(({ faults = [] }) => faults),
  excludes: [one, two].flatMap(({ excludes = [] }) => excludes),
  tolerates: [one, two].flatMap(({ tolerates = [] }) => tolerates),
});

const namesHosts = (settings: readonly string[]): boolean =>
  settings.some((line) => line.startsWith('hosts '));

/** DRBD allows two Primaries only under protocol C. */
const hasAsynchronousPrimaries = (settings: readonly string[]): boolean =>
  settings.includes('allow-two-primaries yes') && settings.some((line) => /^protocol [AB]$/.test(line));

/** `names`: the worlds of this search. */
export function mixWorlds(
  name: string,
  names: readonly string[],
  layout: string,
  random: RandomStream,
): { readonly world: World; readonly settings: readonly string[] } {
  const first = WORLDS[name];
  if (first === undefined) throw new Error(`there is no world '${name}'`);
  const fits = (other: string): boolean =>
    first.layouts === undefined
      ? WORLDS[other]?.layouts === undefined
      : first.mixesWith?.includes(other) === true;
  let partners = names.filter((other) => other !== name && fits(other));
  let [world, settings] = [first, first.settings(layout, random)];
  for (const share of [0.6, 0.3]) {
    if (partners.length === 0 || !random.chance(share)) break;
    const picked = random.pick(partners);
    partners = partners.filter((other) => other !== picked);
    const partner = WORLDS[picked] ?? first;
    const more = partner.settings(layout, random);
    if ((namesHosts(settings) && namesHosts(more)) || hasAsynchronousPrimaries([...settings, ...more]))
      continue;
    [world, settings] = [combined(world, partner), [...settings, ...more]];
  }
  return { world, settings };
}
