/** A diagram as a picture. */
import { type Diagram } from './diagram';
import { type Column, layOut, type Line, LINE_HEIGHT, PADDING, type PlacedNode } from './layout';

/** What XML cannot hold, or takes for its own. Characters above 0x7f are bytes of UTF-8, as in the configuration. */
function xmlText(text: string): string {
  return text
    // eslint-disable-next-line no-control-regex -- these must not get into XML
    .replace(/[\x00-\x1f\x7f]|\xef\xbf[\xbe\xbf]/g, '?')
    .replace(/[&<>"]/g, (character) => `&#${character.charCodeAt(0)};`);
}
const textAt = (x: number, y: number, text: string, more = ''): string =>
  `<text x="${x}" y="${y}"${more}>${xmlText(text)}</text>`;

function columnPicture({ title, x, width }: Column, height: number): string {
  const box = `<rect x="${x}" y="${PADDING}" width="${width}" height="${height}" rx="6" fill="#f4f4f4" stroke="#888"/>`;
  return box + textAt(x + width / 2, PADDING + 18, title, ' text-anchor="middle" font-weight="bold"');
}

const strokes = {
  solid: 'stroke="#444"',
  dotted: 'stroke="#444" stroke-dasharray="2 3"',
  connection: 'stroke="#1660a8" stroke-width="2"',
} as const satisfies Record<Line['style'], string>;

const linePicture = ({ points, style }: Line): string =>
  `<polyline points="${points.map((point) => point.join(',')).join(' ')}" fill="none" ${strokes[style]}/>`;

/** A long one may reach over lines: they stop around it. */
function labelPicture({ points, text }: Line): string {
  const [x, y] = points[1] ?? [0, 0];
  const top = y - 5 - (text.length - 1) * LINE_HEIGHT;
  const halo = ' paint-order="stroke" stroke="#f4f4f4" stroke-width="4"';
  return text.map((each, index) => textAt(x + 5, top + index * LINE_HEIGHT, each, halo)).join('');
}

/** Disks are round at top and bottom, what a host has of a resource is rounded, and a disk that is not there is dashed. */
function nodePicture({ node, x, y, width, height }: PlacedNode): string {
  const outline = 'fill="#fff" stroke="#444"';
  const corner = { round: 10, box: 0, disk: 0, none: 0 }[node.shape];
  const dashes = node.shape === 'none' ? ' stroke-dasharray="4 3"' : '';
  const shape =
    node.shape === 'disk'
      ? `<path d="M${x},${y + 3}v${height - 6}a${width / 2},3 0 0 0 ${width},0v-${height - 6}a${width / 2},3 0 0 0 -${width},0a${width / 2},3 0 0 0 ${width},0" ${outline}/>`
      : `<rect x="${x}" y="${y}" width="${width}" height="${height}" rx="${corner}" ${outline}${dashes}/>`;
  const texts = node.lines.map((line, index) =>
    textAt(x + width / 2, y + (index + 1) * LINE_HEIGHT + 1, line, ' text-anchor="middle"'),
  );
  return shape + texts.join('');
}

/** The picture as bytes, one character each (UTF-8). */
export function svgPicture(diagram: Diagram): string {
  const { width, height, columns, nodes, lines } = layOut(diagram);
  const parts = [
    ...columns.map((column) => columnPicture(column, height - 2 * PADDING)),
    ...lines.map(linePicture),
    ...lines.filter(({ text }) => text.length > 0).map(labelPicture),
    ...nodes.map(nodePicture),
  ];
  const size = `width="${width}" height="${height}" viewBox="0 0 ${width} ${height}"`;
  const style = 'font-family="Helvetica, Arial, sans-serif" font-size="11"';
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<svg xmlns="http://www.w3.org/2000/svg" ${size} ${style}>`,
    '<rect width="100%" height="100%" fill="#fff"/>',
    ...parts,
    '</svg>\n',
  ].join('\n');
}
