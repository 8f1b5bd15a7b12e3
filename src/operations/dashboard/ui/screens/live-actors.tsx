/** Live actors: how many of a kind are in each state, their list, and one actor's statechart. */
import type { Read } from "../../../observe/model.js";
import { useReading } from "../api.js";
import { count } from "../format.js";
import { Card, Heading, NodeLink, Notice, Table, TableCard } from "../parts/layout.js";
import { OpenById, PageLinks, StateSelect, useSteady } from "../parts/lists.js";
import { MachineChartCard } from "../parts/machine-chart.js";
import { SendEvent, Status, unknownIfStale } from "../parts/machine-parts.js";
import { Loaded } from "../parts/reading.js";
import { age, Chips, Name } from "../parts/services.js";
import { href, route, type Route } from "../router.js";
import { ActorsScreen } from "./actors.js";
import { LargestRooms } from "./live-rooms.js";
import { MachineDetails } from "./machine.js";

type Listed = Read<"liveActors">["items"][number];

export function LiveActorsScreen(props: Route) {
  const { id: kind } = props;
  if (kind === "") return <ActorsScreen {...props} />;
  return (
    <>
      <Heading title={`Live actors of the kind ${kind}`} note={<a href={href("actors")}>All kinds</a>}>
        <OpenById screen="live-actor" query={{ kind }} />
      </Heading>
      <OneKind kind={kind} />
    </>
  );
}

function OneKind({ kind }: { kind: string }) {
  return <Loaded live={useReading("liveKind", { kind })}>{(value) => <Details of={value} />}</Loaded>;
}

function Details({ of: { kind, chart, total, byState, byReplica } }: { of: Read<"liveKind"> }) {
  const counts = new Map<string, number>(Object.entries(byState));
  if (total === 0) return <p class="empty">No replica runs a live actor of this kind now.</p>;
  return (
    <>
      {chart && <MachineChartCard chart={chart} active={[...counts.keys()]} tone="active" counts={counts} />}
      <LargestRooms kind={kind} />
      <Actors kind={kind} total={total} byState={counts} />
      <TableCard
        title="Replicas"
        rows={Object.entries<number>(byReplica)}
        columns={{ Replica: ([path]) => <NodeLink path={path} />, Actors: ([, actors]) => count(actors) }}
      />
    </>
  );
}

function Actors({ kind, total, byState }: { kind: string; total: number; byState: ReadonlyMap<string, number> }) {
  const { state, after } = route.value.query;
  const live = useSteady("liveActors", { kind, state, after, limit: 25 });
  const tools = (
    <>
      <span class="muted">{count(total)} in all</span>
      <StateSelect counts={byState} />
      <PageLinks next={live.value?.next} />
    </>
  );
  return (
    <Card title="Actors" tools={tools}>
      <Loaded live={live}>
        {({ items }) => (
          <Table<Listed>
            rows={items}
            keyOf={({ id }) => id}
            empty="No actor matches."
            columns={{
              Actor: ({ id }) => <Name of={id} link={href("live-actor", id, { kind })} />,
              State: (actor) => <span class="muted">{actor.state}</span>,
              ...(items.some(({ tags }) => tags.length > 0) && { Tags: ({ tags }) => <Chips of={tags} /> }),
              Replica: ({ replica }) => <NodeLink path={replica} />,
              Started: ({ startedAtMs }) => <span class="muted">{age(startedAtMs)} ago</span>,
            }}
          />
        )}
      </Loaded>
    </Card>
  );
}

export function LiveActorScreen({ id, query: { kind = "" } }: Route) {
  const read = useReading("liveActor", { kind, id, withCrash: true });
  const live = unknownIfStale(read);
  const actor = live.value;
  return (
    <>
      <Heading
        title={`${kind} ${id}`}
        note={
          <>
            {actor && <Status of={actor.status} />}
            {actor?.state}
            {actor && <NodeLink path={actor.replica} />}
            <a href={href("live-actors", kind)}>All live actors of this kind</a>
            <a href={href("sequence", `${kind}/${id}`)}>Sequence diagram</a>
          </>
        }
      >
        {read.value && <SendEvent to={{ kind, id, isLive: true }} of={read.value} />}
      </Heading>
      <Loaded live={live}>
        {(value) =>
          value === null ? (
            <Notice tone="warning">No replica runs this live actor now. It will appear here when it starts.</Notice>
          ) : (
            <MachineDetails of={value} name={`${kind}.${id}`} isLive />
          )
        }
      </Loaded>
    </>
  );
}
