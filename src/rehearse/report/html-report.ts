/** The report as one file, without scripts and without outside parts. */
import { type Stage } from '../outcome';
import { type Subject } from '../subject';
import { type Markup, markup } from './markup';
import { type Report, type ReportedCase } from './report';
import {
  caseRows,
  caseTitle,
  counted,
  headline,
  scopeText,
  serviceText,
  stallText,
  verdictRows,
} from './sentences';
import { timeline } from './timeline';

const style = markup`
:root { color-scheme: light dark; --page: #fff; --text: #1c2128; --line: #d0d7de; --link: #0b57d0;
  --good: #d5f0dc; --primary: #bcd9fb; --busy: #fdeeba; --bad: #fbd0cd; --off: #eceef0; }
@media (prefers-color-scheme: dark) { :root { --page: #14181d; --text: #e6edf3; --line: #3d444d; --link: #8ab4f8;
  --good: #1b4429; --primary: #173f73; --busy: #574512; --bad: #6b2320; --off: #262c33; } }
body { background: var(--page); color: var(--text); font: 16px/1.45 system-ui, sans-serif; margin: 0 auto; max-width: 75rem;
  padding: 1rem; overflow-wrap: anywhere; }
a { color: var(--link); }
h3 { border-top: 1px solid var(--line); margin-top: 2rem; padding-top: 1rem; }
.good { background: var(--good); } .primary { background: var(--primary); } .busy { background: var(--busy); }
.bad { background: var(--bad); } .off { background: var(--off); }
#verdict { border-radius: .5rem; padding: .25rem 1rem; }
dl { display: grid; gap: .25rem 1rem; grid-template-columns: fit-content(45%) 1fr; }
dt { font-weight: 600; overflow-wrap: normal; } dd { margin: 0; }
.scroll { overflow-x: auto; overflow-wrap: normal; }
#cases { border-collapse: collapse; width: 100%; }
#cases th, #cases td { border-bottom: 1px solid var(--line); padding: .35rem .6rem; text-align: left; vertical-align: top; }
.timeline { border-spacing: 2px; font-size: .8rem; }
.timeline td, .timeline th { padding: .2rem .45rem; text-align: left; }
.timeline td { border-radius: .25rem; white-space: nowrap; }
.timeline tr:last-child td { white-space: normal; }
.timeline th[scope=col] { border-left: 2px solid var(--text); vertical-align: bottom; }
.timeline th[scope=row], .timeline .corner { background: var(--page); left: 0; position: sticky; }
.timeline th[scope=row] { max-width: 32vw; overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
@media (max-width: 40rem) { .wide { display: none; } section dl { display: block; } section dd { margin: 0 0 .4rem 1rem; } }
`;

const toneOf = ({ problems, lostWrites, splitBrain }: ReportedCase): string =>
  lostWrites || splitBrain ? 'bad' : problems.length > 0 ? 'busy' : 'good';

const tableRow = (one: ReportedCase): Markup => markup`<tr>
<td class="${toneOf(one)}"><a href="#case-${one.number}">${one.number}. ${caseTitle(one)}</a></td>
<td>${one.history.join('; ')}</td><td>${serviceText(one)}</td><td class="wide">${stallText(one)}</td>
<td class="wide">${one.synced}</td><td class="wide">${one.prevention?.change}</td></tr>
`;

const section = (one: ReportedCase, picture: Markup): Markup => markup`<section id="case-${one.number}">
<h3>${one.number}. ${caseTitle(one)} (${counted(one.faults, 'fault')}, ${counted(one.histories, 'history', 'histories')})</h3>
${picture}
<dl>${caseRows(one).map(([label, lines]) => markup`<dt>${label}</dt><dd>${lines.map((line) => markup`<div>${line}</div>`)}</dd>`)}</dl>
</section>
`;

/** `stages`: those of each case. */
export function htmlReport(report: Report, subject: Subject, stages: readonly (readonly Stage[])[]): string {
  const { resource, cases, tried, limits } = report;
  return markup`<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>Rehearsal of ${resource}</title><style>${style}</style></head><body>
<h1>Rehearsal of ${resource}</h1>
<p>${scopeText(report)}</p>
${tried === null ? '' : markup`<p>Tried with <b>${tried.changes.join('; ')}</b>. Before: ${headline(tried)}</p>`}
<div id="verdict" class="${report.survivesSingleFaults ? 'good' : 'bad'}"><p><b>${headline(report)}</b></p>
<dl>${verdictRows(report).map(([label, text]) => markup`<dt>${label}</dt><dd>${text}</dd>`)}</dl></div>
<h2>Outcomes</h2>
<div class="scroll"><table id="cases"><thead><tr><th>Case</th><th>Shortest history</th><th>Who serves</th>
<th class="wide">I/O stands still</th><th class="wide">Synced</th><th class="wide">Prevented by</th></tr></thead>
<tbody>${cases.map(tableRow)}</tbody></table></div>
<h2>Cases over time</h2>
<p>Time runs to the right, not to scale, and starts anew with each step. Steps are commands of <code>udrbd lab</code>;
<code>udrbd rehearse --script N</code> prints case N as a script for real daemons.</p>
${cases.map((one, index) => section(one, timeline(subject, stages[index] ?? [])))}
<h2>What this cannot know</h2>
<ul>${limits.map((limit) => markup`<li>${limit}</li>`)}</ul>
</body></html>`.source;
}
