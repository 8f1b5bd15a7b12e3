/** The statechart of a user's machine. Active states are lit, and so are the transitions that leave them. */
import "./machine-chart.css";
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import type { MachineChart } from "../../../../statechart/describe.js";
import type { ChartArrow, StateBox } from "../chart-layout.js";
import { count } from "../format.js";
import { useLayoutScript } from "./layout-script.js";
import { Card, type Tone } from "./layout.js";
import { Loaded } from "./reading.js";
import { useSize } from "./size.js";

interface ChartProps {
  readonly chart: MachineChart;
  /** The paths of the states that are lit. */
  readonly active: readonly string[];
  readonly tone: Tone;
  /** How many actors are in each state. */
  readonly counts?: ReadonlyMap<string, number>;
}

/** A chart that would have to be smaller to fit scrolls instead, and centres on its active state. */
const ZOOM_MIN = 0.68;
const ZOOM_SCROLLED = 0.85;
/** Room around the drawing, and for a scroll bar. */
const MARGIN = 16;
const COUNT_WIDTH = 56;
const LINE = 15;

export function MachineChartCard(props: ChartProps) {
  const layout = useLayoutScript();
  const { chart, counts } = props;
  const layOut = layout.value?.chartLaidOut;
  const root = useMemo(() => layOut?.(chart, counts ? COUNT_WIDTH : 0), [layOut, JSON.stringify(chart)]);
  const { ref, width, height } = useSize();
  const [isWhole, setWhole] = useState(false);
  const zoomFor = (room: number, size = 1): number => Math.min(1, (room - MARGIN) / size);
  const fit = Math.min(zoomFor(width, root?.width), zoomFor(height, root?.height));
  const zoom = isWhole ? Math.max(0, fit) : readable(fit);
  const wantedHeight = root && root.height * readable(zoomFor(width, root.width)) + MARGIN;
  useLayoutEffect(
    () => centreOnActive(ref.current as Element),
    [root, zoom, width, height, counts ? "" : props.active.join()],
  );
  const tools = (
    <>
      {chart.version && <span class="muted">version {chart.version}</span>}
      {root && fit < ZOOM_MIN && <button onClick={() => setWhole(!isWhole)}>{isWhole ? "Zoom in" : "Show all"}</button>}
    </>
  );
  return (
    <Card title="Statechart" tools={tools}>
      <div
        ref={ref}
        class="machine-chart scrolls"
        tabIndex={0}
        style={{ height: wantedHeight && `${Math.ceil(wantedHeight) + 1}px` }}
      >
        <Loaded live={layout}>{() => root && <Drawing of={props} root={root} zoom={zoom} />}</Loaded>
      </div>
    </Card>
  );
}

function readable(zoom: number): number {
  return zoom < ZOOM_MIN ? ZOOM_SCROLLED : zoom;
}

/** Of several innermost active states that do not fit into the view together, it centres on the first. */
function centreOnActive(view: Element): void {
  const boxes = Array.from(view.querySelectorAll(".state.lit:not(:has(.state.lit)) > rect"), (rect) =>
    rect.getBoundingClientRect(),
  );
  const [first] = boxes;
  if (first === undefined) return;
  const frame = view.getBoundingClientRect();
  const [left, top] = [Math.min(...boxes.map((box) => box.left)), Math.min(...boxes.map((box) => box.top))];
  const [right, bottom] = [Math.max(...boxes.map((box) => box.right)), Math.max(...boxes.map((box) => box.bottom))];
  const fits = right - left <= view.clientWidth && bottom - top <= view.clientHeight;
  const shown = fits ? { left, top, right, bottom } : first;
  view.scrollBy(
    (shown.left + shown.right - view.clientWidth) / 2 - frame.left,
    (shown.top + shown.bottom - view.clientHeight) / 2 - frame.top,
  );
}

function Drawing({ of, root, zoom }: { of: ChartProps; root: StateBox; zoom: number }) {
  const { active, tone, counts } = of;
  const summary = counts
    ? `Actors by state: ${Array.from(counts, ([path, actors]) => `${actors} in ${path}`).join(", ")}`
    : `Active states: ${active.join(", ")}`;
  return (
    <svg
      class={tone}
      role="img"
      aria-label={summary}
      viewBox={`0 0 ${root.width} ${root.height}`}
      width={root.width * zoom}
      height={root.height * zoom}
    >
      <State box={root} of={of} />
    </svg>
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
