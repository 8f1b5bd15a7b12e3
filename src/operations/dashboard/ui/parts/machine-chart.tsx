/** The statechart of a user's machine. Active states are lit, and so are the transitions that leave them. */
import "./machine-chart.css";
import { useMemo } from "preact/hooks";
import type { MachineChart } from "../../../../tree/statechart/describe.js";
import type { ChartArrow, StateBox } from "../chart-layout.js";
import { count } from "../format.js";
import type * as Layout from "../graph-layout.js";
import { useLayoutScript } from "./layout-script.js";
import { Card, type Tone } from "./layout.js";
import { Loaded } from "./reading.js";

interface ChartProps {
  readonly chart: MachineChart;
  /** The paths of the states that are lit. */
  readonly active: readonly string[];
  readonly tone: Tone;
  /** How many actors are in each state. */
  readonly counts?: ReadonlyMap<string, number>;
}

/** A chart that would have to be smaller to fit scrolls instead. */
const ZOOM_MIN = 0.75;
const COUNT_WIDTH = 56;
const LINE = 15;

export function MachineChartCard(props: ChartProps) {
  const layout = useLayoutScript();
  const { version } = props.chart;
  return (
    <Card title="Statechart" tools={version && <span class="muted">version {version}</span>}>
      <Loaded live={layout}>{({ chartLaidOut }) => <Drawing {...props} layOut={chartLaidOut} />}</Loaded>
    </Card>
  );
}

function Drawing({ layOut, ...props }: ChartProps & { layOut: typeof Layout.chartLaidOut }) {
  const { chart, active, tone, counts } = props;
  const root = useMemo(() => layOut(chart, counts ? COUNT_WIDTH : 0), [JSON.stringify(chart)]);
  const summary = counts
    ? `Actors by state: ${Array.from(counts, ([path, actors]) => `${actors} in ${path}`).join(", ")}`
    : `Active states: ${active.join(", ")}`;
  return (
    <div class="machine-chart scrolls" tabIndex={0}>
      <svg
        class={tone}
        role="img"
        aria-label={summary}
        viewBox={`0 0 ${root.width} ${root.height}`}
        style={{ minWidth: `${root.width * ZOOM_MIN}px`, maxWidth: `${root.width}px` }}
      >
        <State box={root} of={props} />
      </svg>
    </div>
  );
}

function State({ box, of }: { box: StateBox; of: ChartProps }) {
  const { state, lines, children, arrows, width, height, contentY, x, y } = box;
  const isLit = of.active.includes(state.path);
  const actors = of.counts?.get(state.path);
  return (
    <g class={`state ${state.type}${isLit ? " lit" : ""}`} data-state={state.path} transform={`translate(${x} ${y})`}>
      <title>{state.description || state.path}</title>
      {state.parent !== null && <rect width={width} height={height} rx={9} />}
      {state.type === "final" && <rect x={3} y={3} width={width - 6} height={height - 6} rx={6} />}
      {state.isInitial && <path class="start" d="M0 10h-10a3 3 0 1 0 0 .1" />}
      <text class="name" x={12} y={21.5}>
        {state.key}
      </text>
      {actors !== undefined && (
        <text class="count" x={width - 12} y={21.5}>
          {count(actors)}
        </text>
      )}
      {lines.map((line, place) => (
        <text key={place} x={12} y={41 + place * LINE}>
          {line}
        </text>
      ))}
      <g transform={`translate(0 ${contentY})`}>
        {arrows.map((arrow, place) => (
          <Arrow
            key={place}
            arrow={arrow}
            isLit={!of.counts && arrow.sources.some((each) => of.active.includes(each))}
          />
        ))}
        {children.map((child) => (
          <State key={child.state.path} box={child} of={of} />
        ))}
      </g>
    </g>
  );
}

function Arrow({ arrow: { points, labels, x, y, width, height }, isLit }: { arrow: ChartArrow; isLit: boolean }) {
  const [before = { x, y }, end = { x, y }] = points.slice(-2);
  const angle = (Math.atan2(end.y - before.y, end.x - before.x) * 180) / Math.PI;
  return (
    <g class={isLit ? "arrow lit" : "arrow"}>
      <path d={curveThrough(points)} />
      <path class="head" d="M-1 0l-7 -3v6z" transform={`translate(${end.x} ${end.y}) rotate(${angle})`} />
      <rect x={x - width / 2} y={y - height / 2} width={width} height={height} />
      {labels.map((label, place) => (
        <text key={place} x={x} y={y + 4 + (place - (labels.length - 1) / 2) * LINE}>
          {label}
        </text>
      ))}
    </g>
  );
}

/** Rounds each corner, from the middle of one segment to the middle of the next. */
function curveThrough(points: ChartArrow["points"]): string {
  const parts = points.map(({ x, y }, place) => {
    const [before, next] = [points[place - 1], points[place + 1]];
    if (before === undefined) return `M${x} ${y}`;
    if (next === undefined) return `L${x} ${y}`;
    return `L${(before.x + x) / 2} ${(before.y + y) / 2}Q${x} ${y} ${(x + next.x) / 2} ${(y + next.y) / 2}`;
  });
  return parts.join("");
}
