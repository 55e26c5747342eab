import { type Report, type ReportedCase } from './report';
import {
  caseRows,
  caseTitle,
  counted,
  headline,
  printable,
  scopeText,
  table,
  verdictRows,
} from './sentences';

function caseLines(one: ReportedCase): string[] {
  const alike = one.histories > 1 ? `; shortest of ${one.histories} histories` : '';
  return [
    '',
    `${one.number}. ${caseTitle(one)} (${counted(one.faults, 'fault')}${alike})`,
    ...table(caseRows(one), 18),
  ];
}

export function textReport(report: Report): string {
  const { resource, tried, cases, limits } = report;
  const lines = [
    `${resource}: ${scopeText(report)}`,
    ...(tried === null ? [] : [`Tried with: ${tried.changes.join('; ')}`, `Before: ${headline(tried)}`]),
    '',
    headline(report),
    ...table(
      verdictRows(report).map(([label, text]) => [label, [text]]),
      32,
    ),
    ...cases.flatMap(caseLines),
    '',
    "The steps of a history are commands of 'udrbd lab'; --script N prints case N as a script for 'udrbd lab run'.",
    '',
    'What this cannot know:',
    ...limits.map((limit) => `  - ${limit}`),
  ];
  return lines.map(printable).join('\n');
}
