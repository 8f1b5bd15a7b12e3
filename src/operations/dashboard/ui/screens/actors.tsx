/** One kind of durable actor: how many are in each state, the actors, their hosts and their dead letters. */
import { useState } from "preact/hooks";
import type { Read } from "../../../observe/model.js";
import { payloadText, waitsOf } from "../../../observe/words.js";
import { useReading } from "../api.js";
import { actorFilter, BulkActors, FilterInputs, MigrateAll } from "../parts/bulk-actors.js";
import { Badge, Card, Heading, NodeLink, Table, TableCard, Time } from "../parts/layout.js";
import { OpenById, PageLinks, StateFilter, StateSelect, useSteady } from "../parts/lists.js";
import { MachineChartCard } from "../parts/machine-chart.js";
import { Status } from "../parts/machine-parts.js";
import { Loaded } from "../parts/reading.js";
import { ActorLink, age, Chips, Name, Prose } from "../parts/services.js";
import { href, route, type Route } from "../router.js";
import { Kinds } from "./machines.js";

type Kind = Read<"actorKind">;
type Listed = Read<"actors">["items"][number];

/** Without a kind it lists the kinds, and with `show=letters` it shows only the kind's dead letters. */
export function ActorsScreen({ id: kind, query: { show } }: Route) {
  if (kind === "")
    return (
      <>
        <Heading title="Actors" note="Choose a kind to see its statechart and its actors" />
        <Kinds />
      </>
    );
  return (
    <>
      <Heading title={`Actors of the kind ${kind}`} note={<a href={href("actors")}>All kinds</a>}>
        <OpenById screen="actor" query={{ kind }} />
      </Heading>
      {show === "letters" ? <DeadLetters kind={kind} /> : <OneKind kind={kind} />}
    </>
  );
}

function OneKind({ kind }: { kind: string }) {
  return <Loaded live={useReading("actorKind", { kind })}>{(value) => <Details of={value} />}</Loaded>;
}

function Details({ of }: { of: Kind }) {
  const { kind, chart, counts, hosts } = of;
  const byState = new Map(Object.entries(counts.byState));
  // Who comes by a link to some of the actors wants their list first. A later filter moves nothing.
  const [isListFirst] = useState(() => Boolean(route.value.query["state"] ?? route.value.query["status"]));
  const list = <Actors of={of} byState={byState} />;
  return (
    <>
      <StateFilter counts={counts.byStatus} name="status" list="after" />
      {isListFirst && list}
      <MachineChartCard chart={chart} active={[...byState.keys()]} tone="active" counts={byState} />
      {!isListFirst && list}
      <div class="columns">
        <TableCard
          title="Hosts"
          rows={hosts}
          empty="No node hosts this kind now."
          columns={{
            Node: ({ path, isLeaving }) => (
              <>
                <NodeLink path={path} /> {isLeaving && <Badge tone="warning">Leaving</Badge>}
              </>
            ),
            Version: ({ version }) => <Name of={version} />,
            Shards: ({ shards }) => shards,
          }}
        />
        <DeadLetters kind={kind} />
      </div>
    </>
  );
}

function hasOlderActors({ counts, hosts }: Kind): boolean {
  return Object.keys(counts.byVersion).some((stored) => hosts.some(({ version }) => version !== stored));
}

function Actors({ of, byState }: { of: Kind; byState: ReadonlyMap<string, number> }) {
  const { kind, chart } = of;
  const { after } = route.value.query;
  const filter = actorFilter();
  const live = useSteady("actors", { kind, ...filter, after, limit: 25 });
  const tools = (
    <>
      <StateSelect counts={byState} />
      <BulkActors kind={kind} filter={filter} />
      {hasOlderActors(of) && <MigrateAll kind={kind} />}
      <PageLinks next={live.value?.next} />
    </>
  );
  return (
    <Card title="Actors" tools={tools}>
      <FilterInputs />
      <Loaded live={live}>
        {({ items }) => (
          <Table<Listed>
            rows={items}
            keyOf={({ id }) => id}
            empty="No actor matches."
            columns={{
              Actor: ({ id }) => <Name of={id} link={href("actor", id, { kind })} />,
              Status: (actor) => <Status of={actor.status} />,
              State: (actor) => <span class="muted">{actor.state}</span>,
              "Waits for": (actor) => <Waits of={actor} chart={chart} />,
              Version: ({ version }) => <Name of={version} />,
              ...(items.some(({ index }) => index?.kind === "shown") && {
                Index: ({ index }) => <Prose>{payloadText(index)}</Prose>,
              }),
              Changed: ({ updatedAtMs }) => <span class="muted">{age(updatedAtMs)} ago</span>,
            }}
          />
        )}
      </Loaded>
    </Card>
  );
}

/** By the statechart alone, so that no actor is woken. The actor's own screen has its actual timers and tasks. */
function Waits({ of: { status, states, version }, chart }: { of: Listed; chart: Kind["chart"] }) {
  if (status !== "active") return <span class="muted">{status === "paused" ? "an operator to resume it" : "–"}</span>;
  const migration = version === (chart.version ?? "") ? [] : ["migration"];
  return <Chips of={[...migration, ...waitsOf(chart, states)]} />;
}

function DeadLetters({ kind }: { kind: string }) {
  const live = useReading("actorDeadLetters", { kind, limit: 25 }, 5_000);
  return (
    <Card title="Dead letters">
      <Loaded live={live}>
        {(letters) => (
          <Table
            rows={letters}
            empty="No message between actors has been given up."
            columns={{
              Time: ({ atMs }) => <Time atMs={atMs} />,
              From: ({ from }) => <ActorLink of={from} />,
              To: ({ to }) => <ActorLink of={to} />,
              Event: ({ type, event }) => <span title={payloadText(event)}>{type}</span>,
              Reason: ({ reason }) => <Prose>{reason}</Prose>,
            }}
          />
        )}
      </Loaded>
    </Card>
  );
}
