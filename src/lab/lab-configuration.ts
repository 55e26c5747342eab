/** The drbd.conf of a lab. */
import path from 'node:path';
import { optionsInSection } from '../options/catalogue';
import { type OptionSpec } from '../options/option-spec';
import { checkConfigValue, describeProblem } from '../options/value';
import { LabError } from './lab-error';
import { type LabHost } from './lab-host';
import { proxiedConnections } from './proxied-connections';

const names = 'alpha beta gamma delta epsilon zeta eta theta iota kappa lambda mu'.split(' ');
const SECTIONS = ['options', 'net', 'disk', 'handlers', 'startup'];

/** Names for `count` hosts. */
export const hostNames = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, index) => names[index] ?? `host${index + 1}`);

export interface LabShape {
  readonly resources: number;
  /** Of each resource. */
  readonly volumes: number;
  /** As `quorum=majority`. */
  readonly options: readonly string[];
  /** Whether a pair of proxies is on each link. */
  readonly proxy?: boolean;
}
const simplest: LabShape = { resources: 1, volumes: 1, options: [] };

const numbers = (count: number): readonly number[] => Array.from({ length: count }, (_, index) => index);

/** The disks that a host of the lab needs. */
export function diskFiles(directory: string, { resources, volumes }: LabShape): readonly string[] {
  return numbers(resources * volumes).map((minor) => diskFile(directory, minor, volumes));
}
const diskFile = (directory: string, minor: number, volumes: number): string =>
  path.join(directory, minor === 0 ? 'disk' : `disk-r${Math.floor(minor / volumes)}-${minor % volumes}`);

/** The option that `NAME=VALUE` names, with the section it belongs to. The value may be missing, and is not checked. */
export function namedOption(text: string): {
  readonly section: string;
  readonly option: OptionSpec;
  readonly value: string;
} {
  const match = /^(?:([a-z]+)\.)?([a-z][a-z0-9-]*)=([^"\n]*)$/.exec(text);
  const [, wanted, name = '', value = ''] = match ?? [];
  const [found] = SECTIONS.filter((one) => wanted === undefined || wanted === one).flatMap((section) =>
    optionsInSection(section)
      .filter((option) => option.name === name)
      .map((option) => ({ section, option })),
  );
  if (found === undefined)
    throw new LabError(`'${text}' is not an option of drbd.conf: write for example quorum=majority.`);
  return { ...found, value };
}
/** `NAME=VALUE` as a statement. */
export function optionStatement(text: string): { readonly section: string; readonly statement: string } {
  const { section, option, value } = namedOption(text);
  if (value === '') throw new LabError(`'${text}' has no value: write for example quorum=majority.`);
  const problem = checkConfigValue(option, value);
  if (problem !== undefined) throw new LabError(`The value in '${text}' is ${describeProblem(problem)}`);
  return { section, statement: `${option.name} ${/^[\w.-]+$/.test(value) ? value : `"${value}"`};` };
}
function optionSections(options: readonly string[]): string {
  const statements = ['net.protocol=C', ...options].map(optionStatement);
  // What is said twice counts the last time.
  const last = statements.filter(
    ({ statement }, index) =>
      !statements.slice(index + 1).some((later) => later.statement.split(' ')[0] === statement.split(' ')[0]),
  );
  return SECTIONS.map((section) => {
    const own = last.filter((one) => one.section === section).map(({ statement }) => statement);
    return own.length === 0 ? '' : `    ${section} { ${own.join(' ')} }\n`;
  }).join('');
}

function resourceText(number: number, hosts: readonly LabHost[], shape: LabShape): string {
  const { volumes } = shape;
  const minorOf = (volume: number): number => number * volumes + volume;
  const devices = numbers(volumes).map(
    (volume) => `    volume ${volume} {
        device    /dev/drbd${minorOf(volume)};
        meta-disk internal;
    }
`,
  );
  const on = hosts.map(({ name, directory, address, port, disk: first, disks, nodeId }, index) => {
    const fileOf = (minor: number): string => (minor === 0 ? first : diskFile(directory, minor, volumes));
    const disk = (volume: number): string => (disks?.length === 0 ? 'none' : `"${fileOf(minorOf(volume))}"`);
    const places = numbers(volumes).map((volume) => `        volume ${volume} { disk ${disk(volume)}; }\n`);
    return `    on ${name} {
        node-id   ${nodeId ?? index};
        address   ${address}:${port + number};
${places.join('')}    }
`;
  });
  const mesh = `    connection-mesh { hosts ${hosts.map(({ name }) => name).join(' ')}; }\n`;
  return `
resource r${number} {
${optionSections(shape.options)}${devices.join('')}${on.join('')}${shape.proxy === true ? proxiedConnections(number, hosts) : mesh}}
`;
}

/** Resources `r0`, `r1` and so on, everybody connected to everybody. */
export function labConfiguration(hosts: readonly LabHost[], shape: LabShape = simplest): string {
  const resources = numbers(shape.resources).map((number) => resourceText(number, hosts, shape));
  return `# Made by 'udrbd lab up'.
global { usage-count no; }
${resources.join('')}`;
}
