/** What is known where a command finds no resource to work on. */
import { type Config, type Resource } from '../../config/model';
import { nearestWord } from '../../config/nearest-word';

const MOST_NAMES = 8;

function list(names: readonly string[]): string {
  const some = names.slice(0, MOST_NAMES).join(', ');
  return names.length > MOST_NAMES ? `${some}, ... (${names.length} in all)` : some;
}

function hostsOf(resources: readonly Resource[]): readonly string[] {
  return [
    ...new Set(resources.flatMap(({ hosts }) => hosts.flatMap(({ names }) => names.slice(0, 1)))),
  ].sort();
}

/** No file has a resource. */
export function noResourcesAdvice(config: Config): readonly string[] {
  const empty = config.emptyIncludes.map(({ pattern, origin, others }) => {
    const there = others.length === 0 ? '' : ` (there: ${list(others)})`;
    return `include "${pattern}" in ${origin.display}:${origin.line} matches no file${there}`;
  });
  const read = config.files.length > 1 ? `${config.file} and ${config.files.length - 1} more` : config.file;
  return [`read: ${read}`, ...empty];
}

/** There are resources, and none for this host. */
export function notForThisHost(config: Config): readonly string[] {
  const others = config.resources.filter(({ ignore }) => ignore);
  return others.length === 0 ? [] : [`${config.file} is for ${list(hostsOf(others))}`];
}

/** A device where a resource is wanted. */
export function deviceAdvice(config: Config, argument: string): readonly string[] {
  if (!/^(\/dev\/|drbd\d+$)/.test(argument)) return [];
  const minor = Number(/drbd(\d+)$/.exec(argument)?.[1]);
  const owner = config.resources.find(({ me }) => me?.volumes.some((volume) => volume.minor === minor));
  return [
    `name the resource, not its device${owner === undefined ? '' : `: ${argument} belongs to '${owner.name}'`}`,
  ];
}

/** An argument that is no resource of this host. */
export function unknownNameAdvice(config: Config, argument: string): readonly string[] {
  const name = argument.split(/[:/]/, 1)[0] ?? '';
  const resource = config.resources.find((candidate) => candidate.name === name);
  if (resource !== undefined)
    return [`this host is ${config.nodeName}, ${name} is for ${list(hostsOf([resource]))}`];
  const device = deviceAdvice(config, argument);
  if (device.length > 0) return device;
  const names = config.resources.filter(({ ignore }) => !ignore).map((mine) => mine.name);
  const near = nearestWord(name, names);
  if (near !== undefined) return [`did you mean '${near}'?`];
  const known = names.length === 0 ? 'none' : list(names);
  return [`resources of this host (${config.nodeName}) in ${config.file}: ${known}`];
}
