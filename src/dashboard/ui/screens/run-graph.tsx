/** The steps of a run and what they depend on, from top to bottom. A mapped step is one box, however many elements it has. */
import { graphlib, layout } from "@dagrejs/dagre";
import { useLayoutEffect, useMemo } from "preact/hooks";
import type { Read } from "../../../observe/model.js";
import { declaredId, toneOfState } from "../../../observe/words.js";
import { count } from "../format.js";
import { Card } from "../parts/layout.js";
import { hrefWith } from "../parts/lists.js";
import { Shares, wordsOf } from "../parts/services.js";
import { useSize } from "../parts/size.js";

type Vertex = Read<"run">["graph"]["vertices"][number];

interface Point {
  readonly x: number;
  readonly y: number;
}

const BOX = { width: 104, height: 46 };
/** A graph that would have to be smaller to fit scrolls instead. */
const ZOOM_MIN = 0.8;

export function Graph({ graph: { vertices, total }, selected }: { graph: Read<"run">["graph"]; selected: string }) {
  const shape = JSON.stringify(vertices.map(({ id, dependencies }) => [id, dependencies]));
  const { width, height, centres, edges } = useMemo(() => laidOut(vertices), [shape]);
  const room = useSize();
  const zoom = Math.max(ZOOM_MIN, Math.min(1, room.width / width));
  useLayoutEffect(() => {
    const { x, y } = centres.get(declaredId(selected)) ?? { x: width / 2, y: 0 };
    room.ref.current?.scrollTo(x * zoom - room.width / 2, y * zoom - room.height / 2);
  }, [shape, selected, room.width]);
  return (
    <Card
      title="Graph"
      tools={
        vertices.length < total && (
          <span class="muted">
            the nearest {vertices.length} of {count(total)} steps
          </span>
        )
      }
    >
      <div class="scrolls dag" ref={room.ref}>
        <div style={{ width: `${width}px`, height: `${height}px`, zoom: String(zoom) }}>
          <svg width={width} height={height} aria-hidden="true">
            {edges.map(({ ends, path }, place) => (
              <path key={place} d={path} class={ends.includes(declaredId(selected)) ? "active" : ""} />
            ))}
          </svg>
          {vertices.map((vertex) => (
            <Box
              key={vertex.id}
              vertex={vertex}
              at={centres.get(vertex.id) as Point}
              isSelected={vertex.id === declaredId(selected)}
            />
          ))}
        </div>
      </div>
    </Card>
  );
}

function Box({ vertex, at, isSelected }: { vertex: Vertex; at: Point; isSelected: boolean }) {
  const { id, dependencies, elements, counts } = vertex;
  const status = vertex.isPaused ? "paused" : vertex.status;
  const style = { left: `${at.x}px`, top: `${at.y}px`, width: `${BOX.width}px`, height: `${BOX.height}px` };
  return (
    <a
      class={toneOfState(status)}
      style={style}
      aria-current={isSelected}
      title={dependencies.length === 0 ? id : `${id}, after ${dependencies.join(", ")}`}
      href={hrefWith({ step: isSelected ? "" : id, status: "", steps: "", events: "" })}
    >
      <b>{id}</b>
      <small>{elements > 0 ? `${count(counts.completed)} of ${count(elements)}` : wordsOf(status)}</small>
      {elements > 0 && <Shares counts={counts} />}
    </a>
  );
}

/** The layout keeps its nodes in plain objects: the prefix keeps a step named `constructor` from harm. */
function laidOut(vertices: readonly Vertex[]) {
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
