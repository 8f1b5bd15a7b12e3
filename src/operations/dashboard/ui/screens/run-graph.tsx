/** The steps of a run and what they depend on, from top to bottom. A mapped step is one box, however many elements it has. */
import { useLayoutEffect, useMemo } from "preact/hooks";
import type { Read } from "../../../observe/model.js";
import { declaredId } from "../../../observe/runs/step-id.js";
import { toneOfState } from "../../../observe/words.js";
import { count } from "../format.js";
import type * as Layout from "../graph-layout.js";
import { useLayoutScript } from "../parts/layout-script.js";
import { Card } from "../parts/layout.js";
import { hrefWith } from "../parts/lists.js";
import { Loaded } from "../parts/reading.js";
import { Shares, wordsOf } from "../parts/services.js";
import { useSize } from "../parts/size.js";

type Vertex = Read<"run">["graph"]["vertices"][number];

interface GraphProps {
  readonly graph: Read<"run">["graph"];
  readonly selected: string;
}

/** A graph that would have to be smaller to fit scrolls instead. */
const ZOOM_MIN = 0.8;

export function Graph(props: GraphProps) {
  const { vertices, total } = props.graph;
  const layout = useLayoutScript();
  const note = vertices.length < total && `the nearest ${vertices.length} of ${count(total)} steps`;
  return (
    <Card title="Graph" tools={<span class="muted">{note}</span>}>
      <Loaded live={layout}>{({ laidOut }) => <Drawing {...props} laidOut={laidOut} />}</Loaded>
    </Card>
  );
}

function Drawing({ graph: { vertices }, selected, laidOut }: GraphProps & Pick<typeof Layout, "laidOut">) {
  const shape = JSON.stringify(vertices.map(({ id, dependencies }) => [id, dependencies]));
  const { width, height, centres, edges } = useMemo(() => laidOut(vertices), [shape]);
  const room = useSize();
  const zoom = Math.max(ZOOM_MIN, Math.min(1, room.width / width));
  useLayoutEffect(() => {
    const { x, y } = centres.get(declaredId(selected)) ?? { x: width / 2, y: 0 };
    room.ref.current?.scrollTo(x * zoom - room.width / 2, y * zoom - room.height / 2);
  }, [shape, selected, room.width]);
  return (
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
            at={centres.get(vertex.id) as Layout.Place}
            isSelected={vertex.id === declaredId(selected)}
          />
        ))}
      </div>
    </div>
  );
}

function Box({ vertex, at, isSelected }: { vertex: Vertex; at: Layout.Place; isSelected: boolean }) {
  const { id, dependencies, elements, counts, shownAs } = vertex;
  const style = { left: `${at.x}px`, top: `${at.y}px`, width: `${at.width}px`, height: `${at.height}px` };
  return (
    <a
      class={toneOfState(shownAs)}
      style={style}
      aria-current={isSelected}
      title={dependencies.length === 0 ? id : `${id}, after ${dependencies.join(", ")}`}
      href={hrefWith({ step: isSelected ? "" : id, status: "", steps: "", events: "" })}
    >
      <b>{id}</b>
      <small>{elements > 0 ? `${count(counts.completed)} of ${count(elements)}` : wordsOf(shownAs)}</small>
      {elements > 0 && <Shares counts={counts} />}
    </a>
  );
}
