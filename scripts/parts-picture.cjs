'use strict';
// The parts of a cluster as an SVG file. Hosts, roles and states are those of `udrbd lab status --json`.
const { escaped } = require('./terminal-picture.cjs');

const [HOST, GAP, MARGIN, HEIGHT] = [250, 90, 12, 296];
const [INK, GREY, BLUE] = ['#1f2328', '#59636e', '#0969da'];

const label = (x, y, text, more = '') => `<text x="${x}" y="${y}" ${more}>${escaped(text)}</text>`;
const small = (x, y, text, colour = GREY) => label(x, y, text, `font-size="12" fill="${colour}"`);
const arrow = (d, colour = GREY) =>
  `<path d="${d}" fill="none" stroke="${colour}" stroke-width="1.5" marker-end="url(#tip)"/>`;

function box([x, y, width], name, note, fill = '#ffffff') {
  const middle = x + width / 2;
  return [
    `<rect x="${x}" y="${y}" width="${width}" height="46" rx="6" fill="${fill}" stroke="#818b98"/>`,
    label(middle, y + 20, name, 'font-weight="bold"'),
    small(middle, y + 37, note),
  ];
}

function hostParts({ name, resources: [{ role, devices }] }, x) {
  const [{ minor, 'disk-state': disk }] = devices;
  const application = [
    ...box([x + 130, 52, 108], 'application', `on /dev/drbd${minor}`),
    arrow(`M${x + 184} 98v30`, BLUE),
  ];
  return [
    `<rect x="${x}" y="${MARGIN}" width="${HOST}" height="${HEIGHT - 2 * MARGIN - 20}" rx="10" fill="#f6f8fa" stroke="#d1d9e0"/>`,
    label(x + HOST / 2, 37, `${name}: ${role}`, 'font-weight="bold" font-size="16"'),
    ...box([x + 12, 52, 108], 'drbdadm', 'reads drbd.conf'),
    arrow(`M${x + 66} 98v30`),
    ...(role === 'Primary' ? application : []),
    ...box([x + 12, 130, HOST - 24], 'drbdd', 'a daemon in place of the module', '#ddf4ff'),
    arrow(`M${x + HOST / 2} 176v28`, BLUE),
    ...box([x + 12, 206, HOST - 24], 'disk or file', `${disk}, DRBD's meta-data`),
  ];
}

/** The Primary stands in the middle, between its two peers. */
function partsPicture({ hosts }) {
  const isPrimary = ({ resources }) => resources[0].role === 'Primary';
  const [left, right] = hosts.filter((host) => !isPrimary(host));
  const xOf = (place) => MARGIN + place * (HOST + GAP);
  const width = xOf(3) - GAP + MARGIN;
  const links = [1, 2].flatMap((place) => {
    const [middle, way] = [xOf(place) - GAP / 2, place === 1 ? -1 : 1];
    return [
      arrow(`M${middle - way * (GAP / 2 + 12)} 153h${way * (GAP + 22)}`, BLUE),
      small(middle, 144, 'every write', BLUE),
    ];
  });
  const parts = [left, hosts.find(isPrimary), right].flatMap((host, place) => hostParts(host, xOf(place)));
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${HEIGHT}" width="${width}" height="${HEIGHT}" role="img" font-family="system-ui, 'DejaVu Sans', sans-serif" font-size="14" text-anchor="middle" fill="${INK}">
<title>The parts of udrbd on three hosts</title>
<marker id="tip" viewBox="0 0 8 8" refX="7" refY="4" markerWidth="6" markerHeight="6" orient="auto"><path d="M0 0l8 4l-8 4z" fill="${GREY}"/></marker>
<rect width="${width}" height="${HEIGHT}" rx="10" fill="#ffffff"/>
${[...parts, ...links].join('\n')}
${small(width / 2, HEIGHT - 11, "The hosts speak DRBD's own protocol over TCP, so any of them may run the kernel module instead.")}
</svg>
`;
}

module.exports = { partsPicture };
