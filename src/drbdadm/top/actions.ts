/** Commands for a resource: what helps, then what is always possible. */
import { type Step } from '../../diagnosis/finding';
import { filled } from '../why/why-text';
import { type Row } from './overview';
import { styles } from './styles';
import { drbdadm } from '../../diagnosis/commands';

export interface Action extends Step {
  /** The host whose command it is; undefined: one that cannot be reached from here, or has to be chosen. */
  readonly host: string | undefined;
}

const NARROWEST = 8;

/** `hosts`: those on which something can be run. */
export function actionsFor({ host, resource, findings }: Row, hosts: readonly string[]): readonly Action[] {
  const { name } = resource;
  const advised = findings.flatMap(({ steps }) => steps);
  const always: readonly Step[] = [
    { command: drbdadm('primary', name), effect: 'promotes this host to Primary' },
    { command: drbdadm('secondary', name), effect: 'demotes this host; the device must not be in use' },
    { command: drbdadm('adjust', name), effect: 'applies the configuration to the running resource' },
    { command: drbdadm('verify', name), effect: 'compares the disks while they are used' },
  ];
  const all = [...advised, ...always].map((step) => ({
    ...step,
    host: step.where === undefined ? host : hosts.find((one) => one === step.where),
  }));
  const id = ({ where = '', command }: Step): string => `${where} ${command}`;
  return all.filter((step, index) => all.findIndex((other) => id(other) === id(step)) === index);
}

/** A line that is too long goes on in the next ones, as a shell would take it. */
export function folded(line: string, columns: number, isCommand = true): readonly string[] {
  if (line.length <= Math.max(NARROWEST, columns)) return [line];
  const width = Math.max(NARROWEST, columns) - 2;
  const end = line.lastIndexOf(' ', width - 1) + 1;
  const cut = end > width / 2 ? end : width;
  // Within quotes a backslash continues no line, and an escape must stay in one piece.
  const open = isCommand ? line.slice(0, cut).replaceAll(/\\.|'[^']*'|[^'\\]/g, '') : '';
  const quote = open.startsWith("'") ? "'" : '';
  const at = open === '\\' ? cut - 1 : cut;
  return [`${line.slice(0, at)}${quote}\\`, ...folded(quote + line.slice(at), columns, isCommand)];
}

/** As many as fit, the chosen one among them. */
export function actionLines(
  actions: readonly Action[],
  chosen: number,
  columns: number,
  height: number,
): readonly string[] {
  const blocks = actions.map(({ where, first, command, effect, loses }, index) => {
    const lines = folded(
      `${index === chosen ? '>' : ' '} ${where === undefined ? '' : `on ${where}: `}${command}`,
      columns,
    );
    const words = [first && `first ${first}`, effect, loses && `LOST: ${loses}`].filter(Boolean).join('. ');
    return [
      ...lines.map((line) => (index === chosen ? styles.inverse(line) : line)),
      ...filled(words, '      ', columns).trimEnd().split('\n'),
    ];
  });
  const end = blocks.slice(0, chosen + 1).flat().length;
  const from = Math.max(0, end - height);
  return blocks.flat().slice(from, from + height);
}
