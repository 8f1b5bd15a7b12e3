/** One kind of durable actor: how many are in each state, the actors, their hosts and their dead letters. */
import type { Read } from "../../../observe/model.js";
import { payloadText } from "../../../observe/words.js";
import { useReading } from "../api.js";
import { count } from "../format.js";
import { actorFilter, BulkActors, FilterInputs, MigrateAll } from "../parts/bulk-actors.js";
import { Badge, Card, Heading, NodeLink, Table, Time } from "../parts/layout.js";
import { hrefWith, OpenById, StateFilter, useSteady } from "../parts/lists.js";
import { MachineChartCard } from "../parts/machine-chart.js";
import { Status } from "../parts/machine-parts.js";
import { Loaded } from "../parts/reading.js";
import { age, Name, Prose } from "../parts/services.js";
import { href, route, type Route, setQuery } from "../router.js";

type Kind = Read<"actorKind">;

export function ActorsScreen({ id: kind }: Route) {
  const live = useReading("actorKind", { kind });
  return (
    <>
      <Heading title={`Actors of the kind ${kind}`} note={<a href={href("machines")}>All machines</a>}>
        <OpenById screen="actor" query={{ kind }} />
      </Heading>
      <Loaded live={live}>{(value) => <Details of={value} />}</Loaded>
    </>
  );
}

function Details({ of }: { of: Kind }) {
  const { kind, chart, counts, hosts } = of;
  const byState = new Map(Object.entries(counts.byState));
  return (
    <>
      <StateFilter counts={counts.byStatus} name="status" list="after" />
      <MachineChartCard chart={chart} active={[...byState.keys()]} tone="active" counts={byState} />
      <Actors kind={kind} byState={byState} hasOlder={hasOlderActors(of)} />
      <div class="columns">
        <Card title="Hosts">
          <Table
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
        </Card>
        <DeadLetters kind={kind} />
      </div>
    </>
  );
}

function hasOlderActors({ counts, hosts }: Kind): boolean {
  return Object.keys(counts.byVersion).some((stored) => hosts.some(({ version }) => version !== stored));
}

function Actors({
  kind,
  byState,
  hasOlder,
}: {
  kind: string;
  byState: ReadonlyMap<string, number>;
  hasOlder: boolean;
}) {
  const { state = "", after } = route.value.query;
  const filter = actorFilter();
  const live = useSteady("actors", { kind, ...filter, after, limit: 25 });
  const next = live.value?.next;
  const tools = (
    <>
      <select
        aria-label="Filter by state"
        value={state}
        onChange={({ currentTarget }) => setQuery({ state: currentTarget.value, after: "" })}
      >
        <option value="">All states</option>
        {[...new Set([...byState.keys(), state])]
          .filter(Boolean)
          .toSorted()
          .map((path) => (
            <option key={path} value={path}>
              {path} ({count(byState.get(path) ?? 0)})
            </option>
          ))}
      </select>
      <BulkActors kind={kind} filter={filter} />
      {hasOlder && <MigrateAll kind={kind} />}
      {after && <a href={hrefWith({ after: "" })}>First page</a>}
      {next && <a href={hrefWith({ after: next })}>Next page</a>}
    </>
  );
  return (
    <Card title="Actors" tools={tools}>
      <FilterInputs />
      <Loaded live={live}>
        {({ items }) => (
          <Table<(typeof items)[number]>
            rows={items}
            keyOf={({ id }) => id}
            empty="No actor matches."
            columns={{
              Actor: ({ id }) => <ActorLink kind={kind} id={id} />,
              Status: (actor) => <Status of={actor.status} />,
              State: (actor) => <Prose>{actor.state}</Prose>,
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

function ActorLink({ kind, id, text = id }: { kind: string; id: string; text?: string }) {
  return (
    <bdi class="named" title={text}>
      <a href={href("actor", id, { kind })}>{text}</a>
    </bdi>
  );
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
              From: ({ from }) => <ActorLink {...from} text={`${from.kind} ${from.id}`} />,
              To: ({ to }) => <ActorLink {...to} text={`${to.kind} ${to.id}`} />,
              Event: ({ type, event }) => <span title={payloadText(event)}>{type}</span>,
              Reason: ({ reason }) => <Prose>{reason}</Prose>,
            }}
          />
        )}
      </Loaded>
    </Card>
  );
}
