/** The statements of a .crm file as elements of Pacemaker's configuration, for nodes without crmsh. Only the forms that `init` writes. */
import { SetupError } from '../../command/setup-error';

type Attributes = Readonly<Record<string, string | undefined>>;

const escaped = (text: string): string => text.replace(/[&<>"]/g, (one) => `&#${one.charCodeAt(0)};`);

export function element(tag: string, attributes: Attributes, ...children: readonly string[]): string {
  const pairs = Object.entries(attributes).map(([name, value]) =>
    value === undefined ? '' : ` ${name}="${escaped(value)}"`,
  );
  return `<${tag}${pairs.join('')}>${children.join('')}</${tag}>`;
}

function refuse(statement: string): never {
  throw new SetupError(
    `without crmsh, only the forms that 'udrbd init' writes can be loaded. Use pcs for this: ${statement}`,
  );
}

interface Part {
  readonly keyword: string;
  readonly words: readonly string[];
  readonly pairs: Attributes;
}

/** The head, and what follows each `params`, `meta` and `op`. */
function partsOf(statement: string): Part[] {
  const parts: { keyword: string; words: string[]; pairs: Record<string, string> }[] = [];
  for (const word of statement.match(/(?:"[^"]*"|[^\s"])+/g) ?? []) {
    const [, name, value = ''] = /^([\w-]+)=(.*)$/.exec(word) ?? [];
    const part = parts.at(-1);
    if (part === undefined || /^(params|meta|op)$/.test(word))
      parts.push({ keyword: word, words: [], pairs: {} });
    else if (name === undefined) part.words.push(word);
    else part.pairs[name] = value.replaceAll('"', '');
  }
  return parts;
}

function settings(id: string, parts: readonly Part[]): string[] {
  const set = (keyword: string, tag: string): string[] => {
    const pairs = parts
      .filter((part) => part.keyword === keyword)
      .flatMap((part) => Object.entries(part.pairs));
    const entries = pairs.map(([name, value]) =>
      element('nvpair', { id: `${id}-${tag}-${name}`, name, value }),
    );
    return entries.length === 0 ? [] : [element(tag, { id: `${id}-${tag}` }, ...entries)];
  };
  const operations = parts
    .filter(({ keyword }) => keyword === 'op')
    .map(({ words: [name], pairs: { interval = '0s', ...rest } }) =>
      element('op', { id: `${id}-${name}-${interval}`, name, interval, ...rest }),
    );
  return [
    ...set('params', 'instance_attributes'),
    ...set('meta', 'meta_attributes'),
    ...(operations.length === 0 ? [] : [element('operations', {}, ...operations)]),
  ];
}

/** Undefined if it is none. */
export function constraintXml(statement: string): string | undefined {
  const [, rule, subject, nodes] =
    /^location (\S+) (\S+) rule -inf: (#uname ne \S+(?: and #uname ne \S+)*)$/.exec(statement) ?? [];
  if (nodes !== undefined) {
    const tests = nodes.split(' and ').map((one, index) =>
      element('expression', {
        id: `${rule}-rule-${index}`,
        attribute: '#uname',
        operation: 'ne',
        value: one.split(' ')[2],
      }),
    );
    return element(
      'rsc_location',
      { id: rule, rsc: subject },
      element('rule', { id: `${rule}-rule`, score: '-INFINITY', 'boolean-op': 'and' }, ...tests),
    );
  }
  const [, kind, id, one, oneState, other, otherState] =
    /^(colocation|order) (\S+) (?:inf|Mandatory): ([\w.-]+)(?::(\w+))? ([\w.-]+)(?::(\w+))?$/.exec(
      statement,
    ) ?? [];
  if (kind === 'colocation')
    return element('rsc_colocation', {
      id,
      score: 'INFINITY',
      rsc: one,
      'rsc-role': oneState,
      'with-rsc': other,
      'with-rsc-role': otherState,
    });
  if (kind === 'order')
    return element('rsc_order', {
      id,
      kind: 'Mandatory',
      first: one,
      'first-action': oneState,
      then: other,
      'then-action': otherState,
    });
  return /^(primitive|group|clone) /.test(statement) ? undefined : refuse(statement);
}

/** A group or a clone with its members, which are among `all`. */
export function resourceXml(id: string, all: ReadonlyMap<string, string>): string {
  const statement = all.get(id) ?? refuse(id);
  const [head, ...parts] = partsOf(statement);
  const [, ...members] = head?.words ?? [];
  if (head === undefined || Object.keys(head.pairs).length > 0) refuse(statement);
  if (parts.some(({ keyword, words }) => words.length !== Number(keyword === 'op'))) refuse(statement);
  if (head.keyword !== 'primitive')
    return element(
      head.keyword,
      { id },
      ...settings(id, parts),
      ...members.map((member) => resourceXml(member, all)),
    );
  const [, kind, provider, type] =
    /^(\w+):(?:([^:]+):)?([^: ]+)$/.exec(members.join(' ')) ?? refuse(statement);
  return element('primitive', { id, class: kind, provider, type }, ...settings(id, parts));
}

/** Those that are in a group or a clone. */
export const membersAmong = (statements: readonly string[]): string[] =>
  statements.flatMap((one) => (/^(group|clone) /.test(one) ? (partsOf(one)[0]?.words.slice(1) ?? []) : []));
