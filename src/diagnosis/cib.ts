/** Pacemaker's configuration and status, as `cibadmin --query` prints them, and what they say of a DRBD resource. */

export interface CibElement {
  readonly tag: string;
  readonly attributes: Readonly<Record<string, string | undefined>>;
  readonly children: readonly CibElement[];
}

/** Pacemaker writes elements, comments and quoted attributes only. Ids and node names have nothing to escape. */
export function parseCib(xml: string): CibElement {
  const root = { tag: '', attributes: {}, children: [] as CibElement[] };
  const open = [root];
  for (const [, end, tag, text = '', empty] of xml.matchAll(
    /<!--[^]*?-->|<(\/?)([\w-]+)((?:\s+[\w:.-]+="[^"]*")*)\s*(\/?)>/g,
  )) {
    if (tag === undefined) continue;
    if (end === '/') {
      open.pop();
      continue;
    }
    const pairs = [...text.matchAll(/([\w:.-]+)="([^"]*)"/g)].map(
      ([, name = '', value]) => [name, value] as const,
    );
    const element = { tag, attributes: Object.fromEntries(pairs), children: [] };
    open.at(-1)?.children.push(element);
    if (empty === '') open.push(element);
  }
  return root;
}

/** All below `element`, or those with one of these tags. */
export function below(element: CibElement | undefined, ...tags: readonly string[]): CibElement[] {
  return (element?.children ?? []).flatMap((child) => [
    ...(tags.length === 0 || tags.includes(child.tag) ? [child] : []),
    ...below(child, ...tags),
  ]);
}

export const idOf = ({ attributes }: CibElement): string => attributes.id ?? '';
export const configurationOf = (cib: CibElement): CibElement | undefined => below(cib, 'configuration')[0];

/** From the element's own sets of attributes. */
export const settingOf = (element: CibElement | undefined, name: string): string | undefined =>
  element?.children
    .flatMap(({ children }) => children)
    .find((one) => one.tag === 'nvpair' && one.attributes.name === name)?.attributes.value;

export const drbdPrimitive = (cib: CibElement, resource: string): CibElement | undefined =>
  below(configurationOf(cib), 'primitive').find((one) => settingOf(one, 'drbd_resource') === resource);

/** The ids that a constraint names, the one that depends on the others first. */
export function namedBy(constraint: CibElement): string[] {
  const { rsc, then, first, 'with-rsc': other } = constraint.attributes;
  return [rsc, then, other, first, ...below(constraint, 'resource_ref').map(idOf)].filter(
    (id) => id !== undefined,
  );
}

export const constraintsOf = (cib: CibElement): readonly CibElement[] =>
  below(configurationOf(cib), 'constraints')[0]?.children ?? [];

/** Something that an administrator has told Pacemaker, and the command that takes it back. */
export interface Hold {
  readonly reason: string;
  readonly command: string;
}

export interface Management {
  /** Pacemaker keeps the resource down on this node. */
  readonly keptDown?: Hold | undefined;
  /** It keeps stopped what runs on the Primary. */
  readonly servicesStopped?: Hold | undefined;
  /** The primitive that has failed on this node, and that Pacemaker does not try there again. */
  readonly failed?: string | undefined;
}

function stopped(elements: readonly CibElement[]): Hold | undefined {
  const id = elements.filter((one) => /^stopped$/i.test(settingOf(one, 'target-role') ?? '')).map(idOf)[0];
  return id === undefined
    ? undefined
    : {
        reason: `Pacemaker was told to stop ${id}`,
        command: `crm_resource --resource ${id} --meta --delete-parameter target-role`,
      };
}

const isTrue = (value = ''): boolean => /^(on|true|yes|y|1)$/i.test(value);

/** Why Pacemaker would not stop one of these objects. */
export function whyUnmanaged(cib: CibElement, objects: readonly CibElement[]): Hold | undefined {
  if (objects.length === 0) return undefined;
  const configuration = configurationOf(cib);
  if (isTrue(settingOf(below(configuration, 'crm_config')[0], 'maintenance-mode')))
    return {
      reason: 'Pacemaker is in maintenance mode',
      command: 'crm_attribute --name maintenance-mode --delete',
    };
  const node = below(configuration, 'node').find((one) => isTrue(settingOf(one, 'maintenance')))?.attributes
    .uname;
  if (node !== undefined)
    return {
      reason: `Pacemaker has ${node} in maintenance`,
      command: `crm_attribute --node ${node} --name maintenance --delete`,
    };
  for (const one of [...below(configuration, 'rsc_defaults'), ...objects]) {
    const isOff = !isTrue(settingOf(one, 'is-managed') ?? 'true');
    const name = isOff ? 'is-managed' : 'maintenance';
    if (isOff || isTrue(settingOf(one, name)))
      return {
        reason: `Pacemaker does not manage ${idOf(one) || 'its resources'}`,
        command:
          one.tag === 'rsc_defaults'
            ? `crm_attribute --type rsc_defaults --name ${name} --delete`
            : `crm_resource --resource ${idOf(one)} --meta --delete-parameter ${name}`,
      };
  }
  return undefined;
}

/** The exit codes of an agent after which Pacemaker gives a node up: from bad arguments to not configured. */
const HARD_ERROR = /^[2-6]$/;

function hasFailed(state: CibElement | undefined, id: string): boolean {
  const history = below(state, 'lrm_resource').find((one) => idOf(one) === id);
  return (
    below(history, 'lrm_rsc_op').some(({ attributes }) => HARD_ERROR.test(attributes['rc-code'] ?? '')) ||
    below(state, 'nvpair').some(
      ({ attributes: { name = '', value } }) => name.startsWith(`fail-count-${id}#`) && value === 'INFINITY',
    )
  );
}

/** Undefined if Pacemaker does not manage the resource on that node. */
export function managementOf(cib: CibElement, resource: string, node: string): Management | undefined {
  const [configuration, primitive] = [configurationOf(cib), drbdPrimitive(cib, resource)];
  const isNode = ({ attributes }: CibElement): boolean =>
    attributes.uname?.toLowerCase() === node.toLowerCase();
  const own = below(configuration, 'node').find(isNode);
  if (primitive === undefined || own === undefined) return undefined;
  const clones = below(configuration, 'clone', 'master').filter((one) => one.children.includes(primitive));
  const followers = constraintsOf(cib)
    .filter(({ attributes }) => clones.some((clone) => attributes['with-rsc'] === idOf(clone)))
    .map(({ attributes }) => attributes.rsc);
  const services = below(configuration, 'group', 'primitive')
    .filter((one) => followers.includes(idOf(one)))
    .flatMap((one) => [one, ...below(one, 'primitive')]);
  const standby = isTrue(settingOf(own, 'standby'))
    ? { reason: `Pacemaker has ${node} on standby`, command: `crm_standby --node ${node} --delete` }
    : undefined;
  return {
    keptDown: stopped([...clones, primitive]) ?? standby,
    servicesStopped: stopped(services),
    failed: hasFailed(below(cib, 'node_state').find(isNode), idOf(primitive)) ? idOf(primitive) : undefined,
  };
}

export const retryCommand = (id: string, node: string): [string, ...string[]] => [
  'crm_resource',
  '--refresh',
  `--resource=${id}`,
  `--node=${node}`,
];

/** `crm_resource --move` to a node deletes the administrator's `--ban` there without a word. */
export function whyBanned(xml: string, clone: string, node: string): string | undefined {
  const isBanned = below(parseCib(xml), 'rsc_location').some(
    (one) => idOf(one) === `cli-ban-${clone}-on-${node}`,
  );
  return isBanned
    ? `${clone} is banned from ${node}. To lift the ban: crm_resource --clear --resource ${clone} --node ${node}`
    : undefined;
}
