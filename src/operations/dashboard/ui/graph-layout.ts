/** Places the boxes and arrows of a graph. It is a file of its own, since dagre would be a third of the page's script. */
import { graphlib, layout } from "@dagrejs/dagre";
import type { Point } from "./chart-layout.js";

export { chartLaidOut } from "./chart-layout.js";

interface Vertex {
  readonly id: string;
  readonly dependencies: readonly string[];
}

const BOX = { width: 104, height: 46 };

/** The centre and the size of a box. */
export type Place = Point & typeof BOX;

/** The layout keeps its nodes in plain objects: the prefix keeps a step named `constructor` from harm. */
export function laidOut(vertices: readonly Vertex[]) {
  const page = { width: 0, height: 0, marginx: 12, marginy: 14, nodesep: 10, edgesep: 10, ranksep: 40 };
  const graph = new graphlib.Graph().setGraph(page);
  const centres = new Map(vertices.map(({ id }) => [id, { ...BOX, x: 0, y: 0 }]));
  const arrows = vertices.flatMap(({ id, dependencies }) =>
    dependencies.map((from) => ({ ends: [from, id], points: [] as Point[] })),
  );
  for (const [id, centre] of centres) graph.setNode(`step ${id}`, centre);
  for (const arrow of arrows) graph.setEdge(`step ${arrow.ends[0]}`, `step ${arrow.ends[1]}`, arrow);
  if (vertices.length > 0) layout(graph);
  // Every second point lies in a row of boxes that the arrow passes.
  const edges = arrows.map(({ ends, points }) => {
    const [from, to] = ends.map((id) => centres.get(id)) as unknown as [Point, Point];
    return { ends, path: pathOf(from, [...points.slice(1, -1).filter((_, place) => place % 2 === 1), to]) };
  });
  return { width: page.width, height: page.height, centres, edges };
}

/** Straight through each row, curved between rows, and with a head at the last box. */
function pathOf(from: Point, stops: readonly Point[]): string {
  const half = BOX.height / 2;
  const curves = stops.map(({ x, y }, place) => {
    const last = stops[place - 1] ?? from;
    const middle = (last.y + y) / 2 - 3;
    return `V${last.y + half}C${last.x} ${middle + 4} ${x} ${middle - 4} ${x} ${y - half - 6}`;
  });
  return `M${from.x} ${from.y}${curves.join("")}v5m-3-4 3 4 3-4`;
}
