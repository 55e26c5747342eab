/** A case as a picture: a column for each step, a row for each role, disk and link. Time runs to the right. */
import { type NodeStatus } from '../../simulation/managed/node-status';
import { stepText } from '../lab-words';
import { type Frame, type Stage } from '../outcome';
import { type Subject } from '../subject';
import { type Markup, markup } from './markup';

type Tone = 'good' | 'primary' | 'busy' | 'bad' | 'off';
/** What a row shows from a moment on. */
type Look = readonly [text: string, tone: Tone];
interface Row {
  readonly label: string;
  readonly look: (nodes: readonly NodeStatus[], stage: Stage | undefined) => Look;
}

/** Milliseconds; a state that passes sooner is not shown, unless it is a resync. */
const SHORTEST = 20;

function roleLook(node: NodeStatus | undefined): Look {
  if (node === undefined || node.role === 'down') return ['down', 'off'];
  if (node.role === 'Secondary')
    return node.quorum ? ['Secondary', 'good'] : ['Secondary, no quorum', 'busy'];
  if (node.suspended) return ['Primary, suspended', 'bad'];
  return node.quorum ? ['Primary', 'primary'] : ['Primary, no quorum', 'bad'];
}
function diskLook(node: NodeStatus | undefined): Look {
  if (node === undefined || node.role === 'down') return ['down', 'off'];
  return [
    node.disk,
    node.disk === 'UpToDate' ? 'good' : ['Failed', 'Diskless'].includes(node.disk) ? 'bad' : 'busy',
  ];
}
function linkLook(nodes: readonly NodeStatus[], one: number, two: number, stage: Stage | undefined): Look {
  const view = (from: number, to: number): string | undefined =>
    nodes[from]?.peers.find(({ peer }) => peer === to)?.link;
  const views = [view(one, two), view(two, one)];
  const isCut = stage?.cut.some(([from, to]) => from === one && to === two) === true;
  if (views.includes('StandAlone')) return ['StandAlone', 'bad'];
  if (isCut)
    return views.every((link) => link === 'Established') ? ['cut, unnoticed', 'busy'] : ['cut', 'bad'];
  if (views.some((link) => link === undefined || link === 'Connecting')) return ['not connected', 'off'];
  return views.every((link) => link === 'Established') ? ['Established', 'good'] : ['resync', 'busy'];
}

function rowsOf({ nodes, layout }: Subject): Row[] {
  const nameOf = (index: number): string => nodes[index]?.name ?? '';
  const ofNodes = layout.nodes.flatMap(({ diskless }, index): Row[] => [
    { label: nameOf(index), look: (all) => roleLook(all[index]) },
    ...(diskless
      ? []
      : [{ label: `${nameOf(index)}: disk`, look: (all: readonly NodeStatus[]) => diskLook(all[index]) }]),
  ]);
  const ofLinks = layout.nodes.flatMap(({ connections }, one) =>
    connections
      .filter(({ peer }) => one < peer)
      .map(({ peer }): Row => ({
        label: `${nameOf(one)} \u2013 ${nameOf(peer)}`,
        look: (all, stage) => linkLook(all, one, peer, stage),
      })),
  );
  return [...ofNodes, ...ofLinks];
}

const seconds = (time: number): string => `${(time / 1000).toFixed(1)} s`;

/** The frames that get a column: those that last, and the first of a resync. */
function shownFrames(stage: Stage, rows: readonly Row[]): Frame[] {
  const shown: Frame[] = [];
  const looks = (frame: Frame | undefined): string =>
    rows.map(({ look }) => frame && look(frame.nodes, stage)[0]).join();
  const syncs = (frame: Frame | undefined): boolean =>
    frame?.nodes.some(({ peers }) => peers.some(({ link }) => link === 'SyncSource')) === true;
  for (const [index, frame] of stage.frames.entries()) {
    const lasts = (stage.frames[index + 1]?.time ?? Infinity) - frame.time >= SHORTEST;
    if ((lasts || (syncs(frame) && !syncs(shown.at(-1)))) && looks(frame) !== looks(shown.at(-1)))
      shown.push(frame);
  }
  return shown;
}

interface Column {
  readonly stage: Stage | undefined;
  readonly frame: Frame;
  readonly end: number;
}

function bars({ look }: Row, columns: readonly Column[]): Markup[] {
  const runs: { readonly look: Look; span: number }[] = [];
  for (const { frame, stage } of columns) {
    const [now, last] = [look(frame.nodes, stage), runs.at(-1)];
    if (last?.look[0] === now[0]) last.span++;
    else runs.push({ look: now, span: 1 });
  }
  return runs.map(
    ({ look: [text, tone], span }) => markup`<td colspan="${span}" class="${tone}">${text}</td>`,
  );
}

function writes({ stage, frame, end }: Column, names: readonly string[], isFirst: boolean): Markup {
  const commits = stage?.commits.filter(({ time }) => (isFirst || time >= frame.time) && time < end) ?? [];
  const by = (ok: boolean): string =>
    [...new Set(commits.filter((one) => one.ok === ok).map(({ node }) => names[node]))].join(', ');
  const serving = end === Infinity ? (stage?.servers.map((node) => names[node]).join(', ') ?? '') : '';
  const flushed =
    stage === undefined
      ? names[frame.nodes.findIndex(({ role }) => role === 'Primary')]
      : serving || by(true);
  if (flushed) return markup`<td class="primary">flushed on ${flushed}</td>`;
  return by(false) ? markup`<td class="bad">error on ${by(false)}</td>` : markup`<td class="off">none</td>`;
}

export function timeline(subject: Subject, stages: readonly Stage[]): Markup {
  const names = subject.nodes.map(({ name }) => name);
  const rows = rowsOf(subject);
  const start =
    stages[0]?.frames.slice(0, 1).map((frame): Column => ({ stage: undefined, frame, end: 0 })) ?? [];
  const steps = stages.map((stage) => ({
    title: 'verb' in stage.action ? stepText(stage.action, names) : 'operator',
    columns: shownFrames(stage, rows).map((frame, index, all): Column => ({
      stage,
      frame,
      end: all[index + 1]?.time ?? Infinity,
    })),
  }));
  const parts = [{ title: 'start', columns: start }, ...steps];
  const columns = parts.flatMap((part) => part.columns);
  return markup`<div class="scroll" tabindex="0"><table class="timeline">
<tr><td class="corner"></td>${parts.map((part) => markup`<th scope="col" colspan="${part.columns.length}">${part.title}</th>`)}</tr>
<tr class="times"><td class="corner"></td>${columns.map(({ stage, frame }) => markup`<td>${stage && `+${seconds(frame.time)}`}</td>`)}</tr>
${rows.map((row) => markup`<tr><th scope="row">${row.label}</th>${bars(row, columns)}</tr>\n`)}
<tr><th scope="row">writes</th>${parts.map((part) => part.columns.map((column, index) => writes(column, names, index === 0)))}</tr>
</table></div>`;
}
