/** Secrets in what is shown to people, who put it into logs and questions. */

/** A keyword that means a secret, however it is misspelt, and its value: quoted, then perhaps in the next line or without end. */
const SECRET =
  /((?:shared-|[\w-]*(?:secr|passw))[\w-]*)(?:([\s=]+")((?:\\.|[^"\n])+)|([ \t=]+)([^\s";{}][^";{}\n]*))/gi;
/** Characters before a line in which its keyword is looked for. */
const BEFORE = 200;

const masked = (_: string, keyword: string, ...rest: readonly (string | undefined)[]): string => {
  const [quote = '', quoted = '', blank = '', plain = ''] = rest;
  return keyword + quote + blank + '*'.repeat(quoted.length + plain.length);
};

/** The part of a configuration from `start` to `end`, with a star for each byte of a secret: places stay the same. */
export function withoutSecrets(text: string, start: number, end: number): string {
  const from = Math.max(0, start - BEFORE);
  return text
    .slice(from, end)
    .replace(SECRET, masked)
    .slice(start - from);
}

/** Words of a command line. */
export function wordsWithoutSecrets(words: readonly string[]): readonly string[] {
  return words.map((word) => word.replace(/^(--shared-secret=).+$/s, '$1***'));
}

/** In drbd.conf, also behind comments; in JSON; as an argument. A value that has no end runs to the end of its line. */
const SHARED_SECRET =
  /(shared-secret(?:"\s*:\s*|=|(?:\s|#[^\n]*\n)+))("(?:[^"\\\n]|\\.)*"?|(?:\\.|[^\s;])+)/g;

/** The address of a webhook is its password, and a command may have one. */
const NOTIFY_TARGET = /(#\W*udrbd:\W*notify[ \t]+)[^\n]*/g;

/** A whole configuration, or output about one, for files that are passed on. It stays valid, and does not tell their lengths. */
export const secretsRemoved = (text: string): string =>
  text.replaceAll(SHARED_SECRET, '$1"(removed)"').replaceAll(NOTIFY_TARGET, '$1(removed)');
