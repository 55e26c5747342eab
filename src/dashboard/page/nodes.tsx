/** The nodes on a circle, and the links between them. */
import { type VNode } from 'preact';
import { type Link, type Report, type ReportNode } from '../../health/report';

const [WIDTH, BOX, LONGEST] = [420, { width: 132, height: 52 }, 15];

const stateText = ({ state, primaryOf }: ReportNode): string =>
  state === 'silent' ? 'does not answer' : state === 'drained' ? 'drained' : `Primary of ${primaryOf}`;
const linkText = ({ connected, resources }: Link): string =>
  connected === resources
    ? 'connected'
    : connected === 0
      ? 'not connected'
      : `${connected} of ${resources} connected`;

export function Nodes({ report: { nodes, links } }: { report: Report }): VNode {
  const scale = Math.max(1, nodes.length / 5);
  const [width, radius] = [WIDTH * scale, nodes.length < 3 ? 0 : 105 * scale];
  const places = new Map(
    nodes.map(({ name }, index) => {
      const angle = (2 * Math.PI * index) / nodes.length - (nodes.length === 2 ? Math.PI / 2 : 0);
      return [name, { x: Math.sin(angle) * (width - BOX.width - 8) * 0.5, y: -Math.cos(angle) * radius }];
    }),
  );
  const heights = [...places.values()].map(({ y }) => y);
  const [top, bottom] = [
    Math.min(...heights) - BOX.height / 2 - 4,
    Math.max(...heights) + BOX.height / 2 + 4,
  ];
  const words = [
    ...nodes.map((node) => `${node.name}: ${stateText(node)}`),
    ...links.map((link) => `${link.between.join(' and ')}: ${linkText(link)}`),
  ];
  return (
    <section aria-labelledby="nodes">
      <h2 id="nodes">Nodes</h2>
      <svg viewBox={`${-width / 2} ${top} ${width} ${bottom - top}`} role="img" aria-label={words.join('. ')}>
        {links.map((link) => {
          const [one, other] = link.between.map((name) => places.get(name));
          if (one === undefined || other === undefined) return null;
          const isWhole = link.connected === link.resources;
          return (
            <g key={link.between.join()} class={isWhole ? 'link' : 'link broken'}>
              <line x1={one.x} y1={one.y} x2={other.x} y2={other.y} />
              {!isWhole && (
                <text x={(one.x + other.x) / 2} y={(one.y + other.y) / 2 + 4}>
                  {linkText(link)}
                </text>
              )}
            </g>
          );
        })}
        {nodes.map((node) => (
          <g
            key={node.name}
            class={`node ${node.state}`}
            transform={`translate(${places.get(node.name)?.x} ${places.get(node.name)?.y})`}
          >
            <title>{node.name}</title>
            <rect x={-BOX.width / 2} y={-BOX.height / 2} {...BOX} rx="8" />
            <text y="-4" class="name">
              {node.name.length > LONGEST ? `${node.name.slice(0, LONGEST - 1)}…` : node.name}
            </text>
            <text y="15">{stateText(node)}</text>
          </g>
        ))}
      </svg>
    </section>
  );
}
