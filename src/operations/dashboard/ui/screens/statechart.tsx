/** The machine that a node runs, its states on a ring. The active state is lit, and so are the ways out of it. */
import { type Arrow, arrowsOf, type Statechart as Chart } from "../../../../../machines/state/statechart.js";
import type { TreeRow } from "../../../../inspection/view/tree-view.js";
import { toneOfNode } from "../../../observe/words.js";
import { Card, Facts } from "../parts/layout.js";
import { titled } from "../parts/node-state.js";
import { session } from "../stream.js";

/** Half the width and half the height of a state, and of the ring. */
const BOX = { x: 58, y: 17 };
const RING = { x: 190, y: 92 };

export function Statechart({ row }: { row: TreeRow }) {
  const chart = session.value?.chart;
  if (chart === undefined) return null;
  const arrows = arrowsOf(chart).filter(({ from, to }) => from !== to);
  const start = centreOf(chart, chart.initial);
  return (
    <Card title="Coordination">
      <svg
        class={`statechart ${toneOfNode(row)}`}
        viewBox="-280 -124 560 228"
        role="img"
        aria-label={`The active state is ${row.state}`}
      >
        <path class="start" d={`M${start.x - BOX.x} ${start.y}h-16a3 3 0 1 0 0 .1`} />
        {arrows.map((arrow) => (
          <path key={arrow.from + arrow.to} class={arrow.from === row.state ? "lit" : ""} {...lineOf(chart, arrow)}>
            <title>{arrow.labels.join("\n")}</title>
          </path>
        ))}
        {chart.states.map(({ name, description }) => (
          <g
            key={name}
            class={name === row.state ? "lit" : ""}
            transform={`translate(${Object.values(centreOf(chart, name)).join()})`}
          >
            <title>{description}</title>
            <rect x={-BOX.x} y={-BOX.y} width={2 * BOX.x} height={2 * BOX.y} rx={9} />
            <text y={4}>{titled(name)}</text>
          </g>
        ))}
      </svg>
      <Facts of={Object.fromEntries(arrows.filter(({ from }) => from === row.state).map(wayOut))} />
    </Card>
  );
}

/** Events and guards, without the actions. */
function wayOut({ to, labels }: Arrow) {
  const causes = labels.map((label) => label.replaceAll(/^always | \/.*/g, ""));
  return [`to ${titled(to)}`, <code>{causes.join(", ")}</code>] as const;
}

/** Clockwise, with the second state at the top. */
function centreOf({ states }: Chart, state: string) {
  const angle = (2 * Math.PI * (states.findIndex(({ name }) => name === state) - 1)) / states.length;
  return { x: Math.round(RING.x * Math.sin(angle)), y: Math.round(-RING.y * Math.cos(angle)) };
}

/** From edge to edge. An arrow keeps to its left, which leaves room for the one that leads back. */
function lineOf(chart: Chart, arrow: Arrow) {
  const [from, to] = [centreOf(chart, arrow.from), centreOf(chart, arrow.to)];
  const angle = Math.atan2(to.y - from.y, to.x - from.x);
  const inset = Math.min((BOX.x + 7) / Math.abs(Math.cos(angle)), (BOX.y + 7) / Math.abs(Math.sin(angle)));
  return {
    d: `M${inset} -4H${Math.hypot(to.x - from.x, to.y - from.y) - inset}m-7 -3l7 3l-7 3z`,
    transform: `translate(${from.x} ${from.y}) rotate(${(angle * 180) / Math.PI})`,
  };
}
