/** What each chat service wants to be sent, and how much of it. */
import { type Message } from './message';

export interface Payload {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** The whole text if it has at most `bytes`, else as many headlines as fit. */
function within(
  bytes: number,
  { text, headlines }: Message,
  escape = (plain: string): string => plain,
): string {
  const fits = (candidate: string): boolean => Buffer.byteLength(candidate) <= bytes;
  if (fits(escape(text))) return escape(text);
  const ending = (shown: number): string =>
    `${shown < headlines.length ? `and ${headlines.length - shown} more\n` : ''}'udrbd status' on any node shows the details.\n`;
  let [lines, shown] = ['', 0];
  for (const headline of headlines) {
    const longer = `${lines}${escape(headline)}\n`;
    if (!fits(longer + ending(shown + 1))) break;
    [lines, shown] = [longer, shown + 1];
  }
  return lines + ending(shown);
}

const json = (value: object): Payload => ({
  headers: { 'content-type': 'application/json' },
  body: JSON.stringify(value),
});
const titleOf = ({ subject }: Message): string => subject.slice(0, 200).toWellFormed();

/** In a block of code, the indented commands keep their form, and a name mentions nobody. */
const withoutFences = (text: string): string => text.replaceAll('`', "'");
const forSlack = (text: string): string =>
  withoutFences(text).replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
const fenced = (bytes: number, message: Message, escape: (text: string) => string): string =>
  `${escape(titleOf(message))}\n\`\`\`\n${within(bytes, message, escape)}\`\`\``;

function teams(message: Message): Payload {
  const body = [
    { type: 'TextBlock', text: titleOf(message), weight: 'Bolder', wrap: true },
    // A text block would read the text as Markdown.
    {
      type: 'RichTextBlock',
      inlines: [{ type: 'TextRun', text: within(9000, message), fontType: 'Monospace' }],
    },
  ];
  const content = { type: 'AdaptiveCard', version: '1.4', body, msteams: { width: 'Full' } };
  return json({
    type: 'message',
    attachments: [{ contentType: 'application/vnd.microsoft.card.adaptive', content }],
  });
}

/** Slack splits a message at 4000 characters, Discord refuses one over 2000, Teams one over 28 KB, and ntfy takes 4096 bytes for a file. */
const FORMATS = {
  slack: (message: Message) => json({ text: fenced(3000, message, forSlack) }),
  discord: (message: Message) =>
    json({ content: fenced(1750, message, withoutFences), allowed_mentions: { parse: [] } }),
  'discord-as-slack': (message: Message) => json({ text: fenced(1750, message, withoutFences) }),
  teams,
  ntfy: (message: Message): Payload => ({
    headers: { 'content-type': 'text/plain; charset=utf-8', title: titleOf(message).replace(/[^ -~]/g, '?') },
    body: within(4000, message),
  }),
  /** Mattermost shows `text`, splits it if it is long, and ignores the rest. */
  json: ({ subject, text, begun, ended }: Message) => json({ subject, text, begun, ended }),
} as const;

const HOSTS: readonly (readonly [RegExp, keyof typeof FORMATS])[] = [
  [/^hooks\.slack(-gov)?\.com$/, 'slack'],
  [/(^|\.)discord(app)?\.com$/, 'discord'],
  [/\.(webhook\.office\.com|logic\.azure\.com|api\.powerplatform\.com)$/, 'teams'],
  [/^ntfy\./, 'ntfy'],
];

/** By the name of the host, unless the address ends in `#FORMAT`. */
export function payloadFor({ hash, hostname, pathname }: URL, message: Message): Payload {
  const named = Object.entries(FORMATS).find(([name]) => hash === `#${name}`);
  if (named !== undefined) return named[1](message);
  const [, format = 'json'] = HOSTS.find(([pattern]) => pattern.test(hostname)) ?? [];
  return FORMATS[format === 'discord' && pathname.endsWith('/slack') ? 'discord-as-slack' : format](message);
}
