/** A disk image, JSON or a log that was given as the configuration: there is no point in reading beyond its first word. */

/** Smaller files cost nothing. */
const SMALL = 4096;
/** Characters behind the first word in which a configuration with a mistyped first word has a section. */
const LOOK = 65536;
const FIRST_WORD = /^(?:resource|common|global|include|skip|require-drbd-module-version-\w+)\b/;
const SECTION =
  /^[ \t]*(?:(?:resource|on)\s+\S{1,255}\s*\{|(?:common|global|net|disk|options)\s*\{|include\s+")/m;

function firstWordAt(text: string): number {
  let at = 0;
  while (at < text.length && ' \t\r\n#'.includes(text.charAt(at))) {
    const next = text[at] === '#' ? text.indexOf('\n', at) : at + 1;
    at = next < 0 ? text.length : next;
  }
  return at;
}

/** The whole text, or as much as gives the same first error. */
export function partToScan(text: string): string {
  if (text.length < SMALL) return text;
  const start = firstWordAt(text);
  const head = text.slice(start, start + LOOK);
  if (FIRST_WORD.test(head) || SECTION.test(head)) return text;
  const [word = ''] = /^(?:"[^"\n]{0,300}["\n]?|[\w./-]{1,300}|.)/s.exec(head) ?? [];
  return text.slice(0, start + word.length);
}
