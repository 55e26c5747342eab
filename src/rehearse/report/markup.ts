/** HTML from templates. Whatever is put into one is text, unless a template has made it. */
export class Markup {
  constructor(readonly source: string) {}
}
type Part = Markup | string | number | undefined | readonly Part[];

function sourceOf(part: Part): string {
  if (part instanceof Markup) return part.source;
  if (typeof part === 'object') return part.map(sourceOf).join('');
  return String(part ?? '').replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}

export const markup = (strings: TemplateStringsArray, ...parts: readonly Part[]): Markup =>
  new Markup(strings.map((text, index) => text + sourceOf(parts[index])).join(''));
