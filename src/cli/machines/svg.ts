/** A statechart as a picture that needs no script, font file or style sheet. */
import { graphlib, layout } from "@dagrejs/dagre";
import { arrowsOf, type ChartState, type Statechart } from "../../../machines/state/statechart.js";

interface Point {
  readonly x: number;
  readonly y: number;
}

/** The layout sets its centre, and the points of an arrow whose label it is. */
interface Box extends Point {
  readonly width: number;
  readonly height: number;
  readonly lines: readonly string[];
  readonly points: Point[];
}

/** Of a monospace font of 12 px. */
const [CHARACTER_PX, LINE_PX] = [7.3, 15];
const START = "[*]";
const INK = "#475569";

export function toSvg(chart: Statechart): string {
  const start = boxOf([], 7);
  const states = chart.states.map((state) => ({ state, box: boxOf(linesOf(state), 12) }));
  const arrows = [{ from: START, to: chart.initial, labels: [] }, ...arrowsOf(chart)].map(({ from, to, labels }) => ({
    from,
    to,
    box: boxOf(labels.flatMap(wrapped), 2),
  }));
  const page = { width: 0, height: 0, marginx: 24, marginy: 24, ranksep: 56 };
  const graph = new graphlib.Graph().setGraph(page).setNode(START, start);
  for (const { state, box } of states) graph.setNode(state.name, box);
  for (const { from, to, box } of arrows) graph.setEdge(from, to, Object.assign(box, { labelpos: "c" }));
  layout(graph);
  const lines = arrows.map(({ from, to, box }) => curve(from === to ? loop(graph.node(from) as Box, box) : box.points));
  return frame(chart, page, [
    ...lines.map((line) => `<path d="${line}" fill="none" stroke="${INK}" marker-end="url(#head)"/>`),
    ...arrows.filter(({ from }) => from !== START).map(({ box }) => rectangle(box, 'fill="#fff"') + text(box)),
    `<circle cx="${Math.round(start.x)}" cy="${Math.round(start.y)}" r="7"/>`,
    ...states.map(drawState),
  ]);
}

function linesOf({ name, entry }: ChartState): readonly string[] {
  return [name, ...entry.map((action) => `entry / ${action}`)];
}

/** Actions get a line of their own. */
function wrapped(label: string): readonly string[] {
  return label.split(/ (?=\/)/);
}

function boxOf(lines: readonly string[], paddingPx: number): Box {
  const width = Math.max(0, ...lines.map(({ length }) => length)) * CHARACTER_PX + 2 * paddingPx;
  return { x: 0, y: 0, width, height: lines.length * LINE_PX + 2 * paddingPx, lines, points: [] };
}

function frame({ id, description }: Statechart, page: Pick<Box, "width" | "height">, parts: readonly string[]): string {
  const [width, height] = [Math.ceil(page.width), Math.ceil(page.height)];
  return `<svg xmlns="http://www.w3.org/2000/svg" role="img" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" font-family="monospace" font-size="12" text-anchor="middle" fill="#0f172a">
<title>${escaped(id)}</title><desc>${escaped(description)}</desc>
<marker id="head" refX="9" refY="4" markerWidth="9" markerHeight="8" orient="auto"><path d="M0 0L9 4L0 8z" fill="${INK}"/></marker>
<rect width="100%" height="100%" fill="#fff"/>
${parts.join("\n")}
</svg>`;
}

function drawState({ state, box }: { readonly state: ChartState; readonly box: Box }): string {
  const outline = rectangle(box, `rx="8" fill="#e0ecff" stroke="#2557a7" stroke-width="${state.isFinal ? 4 : 1.5}"`);
  return `<g data-state="${escaped(state.name)}"><title>${escaped(state.description)}</title>${outline}${text(box)}</g>`;
}

function rectangle({ x, y, width, height }: Box, look: string): string {
  const [left, top] = [Math.round(x - width / 2), Math.round(y - height / 2)];
  return `<rect x="${left}" y="${top}" width="${Math.round(width)}" height="${height}" ${look}/>`;
}

function text({ x, y, lines }: Box): string {
  const top = Math.round(y - ((lines.length - 1) * LINE_PX) / 2) + 4;
  return lines
    .map((line, row) => `<text x="${Math.round(x)}" y="${top + row * LINE_PX}">${escaped(line)}</text>`)
    .join("");
}

/** The layout makes room to the right of a state for an arrow back to it, but gives no line that touches the state. */
function loop({ x, y, width }: Box, label: Box): readonly Point[] {
  const [near, far] = [x + width / 2, label.x - label.width / 2 - 2];
  return [
    { x: near, y: y - 10 },
    { x: far, y: y - 14 },
    { x: far, y: y + 14 },
    { x: near, y: y + 10 },
  ];
}

/** From the first point to the last, rounding the corners between. */
function curve(points: readonly Point[]): string {
  const steps = points.map((point, place) => {
    const next = points[place + 1];
    if (next === undefined) return `L${pair(point)}`;
    const halfway = pair({ x: (point.x + next.x) / 2, y: (point.y + next.y) / 2 });
    return `${place === 0 ? "M" : "Q"}${pair(point)} ${halfway}`;
  });
  return steps.join("");
}

function pair({ x, y }: Point): string {
  return `${Math.round(x)},${Math.round(y)}`;
}

function escaped(plain: string): string {
  return plain.replaceAll(/[<>&"]/g, (character) => `&#${character.codePointAt(0)};`);
}
