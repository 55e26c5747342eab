/** Below `status` on a terminal: where something is wrong, `why` says more. */
const COLORS = /\p{Cc}\[[0-9;]*m/gu;
const WRONG =
  /:(?:StandAlone|Connecting|Unconnected|Outdated|Inconsistent|Failed|PausedSync[ST])\b|suspended:(?!no\b)|quorum:no\b/;
const MOST = 3;

/** `status` as it was shown; the result is empty where all is well. */
export function pointToWhy(status: string): string {
  const sections = status.replaceAll(COLORS, '').split(/^(?=\S+ role:)/m);
  const names = sections.filter((text) => WRONG.test(text)).map((text) => /^\S+/.exec(text)?.[0] ?? '');
  if (names.length === 0) return '';
  const which = names.length > MOST ? '' : ` ${names.join(' ')}`;
  return `'drbdadm why${which}' explains the cause and what to do.\n`;
}
