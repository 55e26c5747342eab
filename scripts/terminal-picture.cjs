'use strict';
// What commands printed on a terminal, as an SVG file.
const [CHAR, LINE, MARGIN, BAR] = [8.4, 19, 16, 30];
const COLOURS = { 31: '#ff7b72', 32: '#7ee787', 33: '#e3b341', 34: '#79c0ff', 35: '#d2a8ff', 36: '#56d4dd' };
const [PLAIN, DIM] = ['#e6edf3', '#8b949e'];
const ESCAPE = '\u001b[';

const escaped = (text) => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');

function styled(style, code) {
  if (code === 0) return {};
  if (code === 1) return { ...style, bold: true };
  if (code === 2) return { ...style, colour: DIM };
  if (code === 22) return { colour: style.colour === DIM ? undefined : style.colour };
  return { ...style, colour: code === 39 ? undefined : (COLOURS[code] ?? style.colour) };
}

/** The parts of a line, each with its colour. */
function spansOf(line) {
  const [first, ...rest] = line.split(ESCAPE);
  let style = {};
  const spans = rest.map((part) => {
    const [, codes, text] = /^([\d;]*)[a-zA-Z](.*)$/s.exec(part) ?? ['', '', part];
    style = codes.split(';').map(Number).reduce(styled, style);
    return { ...style, text };
  });
  return [{ text: first }, ...spans].filter(({ text }) => text !== '');
}

const spanText = ({ text, colour, bold }) =>
  `<tspan${colour ? ` fill="${colour}"` : ''}${bold ? ' font-weight="bold"' : ''}>${escaped(text).replaceAll(' ', '\u00a0')}</tspan>`;

/** `steps`: for each command its `prompt`, `command` and `output`. */
function terminalPicture(title, steps) {
  const lines = steps.flatMap(({ prompt, command, output }) => [
    [
      { text: `${prompt} `, colour: DIM },
      { text: command, bold: true },
    ],
    ...(output === '' ? [] : output.split(/\r?\n/).map(spansOf)),
  ]);
  const columns = Math.max(80, ...lines.map((spans) => spans.map(({ text }) => text).join('').length));
  const [width, height] = [Math.ceil(columns * CHAR) + 2 * MARGIN, BAR + lines.length * LINE + MARGIN];
  const rows = lines.map(
    (spans, row) =>
      `<text x="${MARGIN}" y="${BAR + (row + 1) * LINE}">${spans.map(spanText).join('')}</text>`,
  );
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}" role="img" font-family="ui-monospace, Menlo, 'DejaVu Sans Mono', monospace" font-size="14" fill="${PLAIN}">
<title>${escaped(title)}</title>
<rect width="${width}" height="${height}" rx="8" fill="#0d1117"/>
<path d="M0 ${BAR}h${width}" stroke="#30363d"/>
<text x="${width / 2}" y="20" text-anchor="middle" fill="${DIM}">${escaped(title)}</text>
${rows.join('\n')}
</svg>
`;
}

module.exports = { escaped, terminalPicture };
