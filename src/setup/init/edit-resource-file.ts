/** Changes a resource file statement by statement. All else stays as it was written, with its comments. */
import { namedOption, optionStatement } from '../../lab/lab-configuration';
import { fromBytes, toBytes } from '../../language/characters';
import { type Cluster } from '../cluster';
import { hasHistory, isHandEdited } from '../file-history';
import { type ClusterFile, clusterOfText } from '../read-cluster';
import { SetupError } from '../../command/setup-error';
import { keyOf, resourceIn, type Statement } from '../statements';
import { pingOptions } from '../timeouts';
import { LONE_BOOT, resourceFile, TWO_NODES } from './resource-file';

interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

/** A statement in its text. */
interface Placed extends Statement {
  readonly source: string;
}

/** What the arguments of `init` decide, whatever was there. */
const DECIDED = /^(on .*|address|disk|hosts|shared-secret)$/;
const SET_BY_INIT = /^(shared-secret|tls|tls-(keyring|certificate|privkey))$/;

function resourceOf(source: string): Placed {
  const resource = resourceIn(source);
  if (resource === undefined) throw new Error('a checked file has no resource');
  return { ...resource, source };
}

const childrenOf = (section: Placed | undefined): Placed[] =>
  section?.children?.map((child) => ({ ...child, source: section.source })) ?? [];
const child = (section: Placed | undefined, key: string): Placed | undefined =>
  childrenOf(section).find((one) => keyOf(one) === key);
const says = (one: Placed | undefined, other: Placed | undefined): boolean =>
  one?.words.join(' ') === other?.words.join(' ');

/** Where the line break before it stands, or before the lines of comment above it. */
function startWithComments({ source, start }: Placed): number {
  const lineStart = (at: number): number => source.lastIndexOf('\n', at - 1) + 1;
  let at = lineStart(start);
  if (source.slice(at, start).trim() !== '') return start;
  while (at > 1 && /^\s*(#|$)/.test(source.slice(lineStart(at - 1), at))) at = lineStart(at - 1);
  return at - 1;
}
const commentsOf = (one: Placed): string => one.source.slice(startWithComments(one), one.start);
const whole = (one: Placed): string => one.source.slice(startWithComments(one), one.end);

/** Behind a statement and a comment on its line, or else at the end of the section. */
function insertion(section: Placed, text: string, behind?: Placed): Edit {
  const { source } = section;
  const at =
    behind === undefined
      ? source.slice(0, section.end - 1).trimEnd().length
      : behind.end + (/^[ \t]*#.*/.exec(source.slice(behind.end))?.[0].length ?? 0);
  return { start: at, end: at, text };
}

/** The comments above it go only if they are `written` by init. */
function replacement(one: Placed, written: Placed, by?: Placed): Edit {
  const { start, end } = one;
  if (commentsOf(one) === commentsOf(written))
    return { start: startWithComments(one), end, text: by === undefined ? '' : whole(by) };
  return { start, end, text: by?.source.slice(by.start, by.end) ?? '' };
}

/** Makes in `mine` the changes from `base` to `next`, which init writes before and after. An option of the user's wins. */
function merge(base: Placed | undefined, next: Placed | undefined, mine: Placed): Edit[] {
  const removals = childrenOf(base).flatMap((was) => {
    const own = child(mine, keyOf(was));
    if (own === undefined || child(next, keyOf(was)) !== undefined) return [];
    const isUnedited = whole(own) === whole(was) || (own.children === undefined && says(own, was));
    return isUnedited || DECIDED.test(keyOf(was)) ? [replacement(own, was)] : merge(was, undefined, own);
  });
  let behind: Placed | undefined;
  const others = childrenOf(next).flatMap((now) => {
    const [was, own] = [child(base, keyOf(now)), child(mine, keyOf(now))];
    behind = own ?? behind;
    if (was !== undefined && whole(was) === whole(now)) return [];
    if (own === undefined)
      return was === undefined || DECIDED.test(keyOf(now)) ? [insertion(mine, whole(now), behind)] : [];
    if (own.children !== undefined) return merge(was, now, own);
    return was !== undefined && (says(own, was) || DECIDED.test(keyOf(now)))
      ? [replacement(own, was, now)]
      : [];
  });
  return [...removals, ...others];
}

function edited(source: string, edits: readonly Edit[]): string {
  let [text, at] = ['', 0];
  for (const edit of edits.toSorted((a, b) => a.start - b.start || a.end - b.end)) {
    text += source.slice(at, edit.start) + edit.text;
    at = Math.max(at, edit.end);
  }
  return text + source.slice(at);
}

/** The text of `former`, changed so that it describes `cluster`. The notes are left to file-history.ts. */
export function withCluster(former: ClusterFile, cluster: Cluster): string {
  const mine = resourceOf(toBytes(former.text.replaceAll('\r\n', '\n')));
  const written = (one: Cluster, waits: boolean): Placed => resourceOf(toBytes(resourceFile(one, waits)));
  const hasWaited = former.cluster.nodes.length < 3 && former.text.includes(LONE_BOOT);
  // Fencing of the user's own stays as it is.
  const isFenced = childrenOf(mine)
    .flatMap(childrenOf)
    .some((one) => /^(fencing|fence-peer)$/.test(keyOf(one)));
  const waits = cluster.nodes.length < 3 && (hasWaited || !isFenced);
  // An unedited file of an earlier release has no options of the user's, and gets those of today.
  const isAllOfInit = !hasHistory(former.text) && !isHandEdited(former);
  const base = written(former.cluster, hasWaited);
  const edits = merge(isAllOfInit ? withComments(mine, base) : base, written(cluster, waits), mine);
  const text = fromBytes(edited(mine.source, edits)).replace(`# ${LONE_BOOT}\n`, '');
  const warning = ['', ...TWO_NODES].map((line) => `# ${line}`.trimEnd()).join('\n');
  if (cluster.nodes.length > 2) return text.replace(`${warning}\n`, '');
  const warned = text.includes(warning) ? text : text.replace(/^# Resource .*\n/m, `$&${warning}\n`);
  return waits ? warned.replace(`${warning}\n`, `$&# ${LONE_BOOT}\n`) : warned;
}

/** `mine` as init would have written it: without comments that `written` does not have. */
function withComments(mine: Placed, written: Placed): Placed {
  return resourceOf(
    mine.source.replace(/\n *#.*/g, (comment) => (written.source.includes(comment) ? comment : '')),
  );
}

/** `--timeouts` also replaces values of the user's, which `withCluster` keeps. */
export function withTimeouts(text: string, cluster: Cluster): string {
  const { name, timeouts, manager } = cluster;
  if (timeouts === undefined || clusterOfText(text, name).cluster.timeouts === timeouts) return text;
  return Object.entries(pingOptions(timeouts, manager)).reduce(
    (all, [option, value]) => withOption(all, `net.${option}=${value}`, cluster),
    text,
  );
}

/** `NAME=VALUE` sets an option of the resource, and `NAME=` takes it out. */
export function withOption(text: string, given: string, cluster: Cluster): string {
  const isRemoval = /^[^=]+=$/.test(given);
  const { section, option } = namedOption(given);
  const { name } = option;
  if (SET_BY_INIT.test(name))
    throw new SetupError(`--option cannot set ${name}: init does, with --new-secret and --tls`);
  const resource = resourceOf(toBytes(text));
  const sections = childrenOf(resource).filter((one) => keyOf(one) === `${section} {`);
  const present = [resource, ...sections].flatMap(childrenOf).filter((one) => keyOf(one) === name);
  const wanted = isRemoval ? '' : toBytes(optionStatement(given).statement);
  const ofInit = child(child(resourceOf(toBytes(resourceFile(cluster))), `${section} {`), name);
  const edits = present.map((one): Edit => {
    // What init says above it is about its own value.
    const isOfInit = ofInit !== undefined && commentsOf(one) === commentsOf(ofInit);
    const start = isOfInit ? startWithComments(one) : one.start;
    return { start, end: one.end, text: start === one.start || isRemoval ? wanted : `\n        ${wanted}` };
  });
  const [place] = sections;
  if (present.length === 0 && !isRemoval)
    edits.push(
      place === undefined
        ? insertion(resource, `\n\n    ${section} {\n        ${wanted}\n    }`)
        : insertion(place, `\n        ${wanted}`),
    );
  return fromBytes(edited(resource.source, edits));
}
