/** A graph over time, which follows the size of its box and the colour scheme. */
import { type VNode } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import { type Sample } from '../messages';

interface GraphProps {
  readonly title: string;
  readonly samples: readonly Sample[];
  /** By label. */
  readonly series: Readonly<Record<string, keyof Sample>>;
  readonly text: (value: number) => string;
}

const HEIGHT = 170;
const colour = (name: string) => (): string => getComputedStyle(document.body).getPropertyValue(`--${name}`);
const timeText = (at: number | null): string =>
  at === null ? '–' : new Date(at * 1000).toLocaleTimeString('sv-SE');

function optionsFor({ series, text }: GraphProps, width: number): uPlot.Options {
  const axis = { stroke: colour('dim'), grid: { stroke: colour('line'), width: 1 }, ticks: { show: false } };
  return {
    width,
    height: HEIGHT,
    cursor: { drag: { x: false } },
    scales: { y: { range: (_, __, most) => [0, (most || 1) * 1.1] } },
    axes: [
      { ...axis, size: 30, space: 90, values: (_, ticks) => ticks.map(timeText) },
      { ...axis, size: 84, values: (_, ticks) => ticks.map(text) },
    ],
    series: [
      { label: 'time', value: (_, at) => timeText(at) },
      ...Object.keys(series).map((label) => ({
        label,
        stroke: colour(label),
        width: 2,
        // A value between two gaps has no line.
        points: { show: true, size: 4, width: 0, fill: colour(label) },
        value: (_: uPlot, value: number | null) => (value === null ? '–' : text(value)),
      })),
    ],
  };
}

export function Graph(props: GraphProps): VNode {
  const { title, samples, series } = props;
  const [box, plot] = [useRef<HTMLDivElement>(null), useRef<uPlot | null>(null)];
  useEffect(() => {
    const element = box.current;
    if (element === null) return undefined;
    const made = (plot.current = new uPlot(optionsFor(props, element.clientWidth), [[]], element));
    const observer = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height: HEIGHT }));
    observer.observe(element);
    const scheme = matchMedia('(prefers-color-scheme: dark)');
    scheme.onchange = () => made.redraw();
    return () => {
      scheme.onchange = null;
      observer.disconnect();
      made.destroy();
    };
  }, []);
  useEffect(() => {
    const values = Object.values(series).map((key) => samples.map((sample) => sample[key]));
    plot.current?.setData([samples.map(({ at }) => at), ...values]);
    // Without a pointer, the legend has the latest values.
    if (samples.length > 0 && (plot.current?.cursor.left ?? -1) < 0)
      plot.current?.setLegend({ idx: samples.length - 1 });
  }, [samples]);
  return (
    <section aria-label={title}>
      <h2>{title}</h2>
      <div ref={box} />
    </section>
  );
}
