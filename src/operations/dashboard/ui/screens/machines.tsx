/** All of users' machines in the tree. */
import type { Read } from "../../../observe/model.js";
import { useReading } from "../api.js";
import { count } from "../format.js";
import { Filter } from "../parts/controls.js";
import { Badge, Card, Heading, Table, TableCard } from "../parts/layout.js";
import { List, rangeOf, useSteady } from "../parts/lists.js";
import { Status } from "../parts/machine-parts.js";
import { Loaded } from "../parts/reading.js";
import { age, Chips, Name, Prose } from "../parts/services.js";
import { href, type Route } from "../router.js";
import { lacksServices } from "../tree.js";

export function MachinesScreen({ query: { q: prefix } }: Route) {
  const live = useSteady("machines", { prefix, ...rangeOf("nodes") });
  const { matching = 0, total = 0, counts = [] } = live.value ?? {};
  return (
    <>
      <Heading title="Machines" note="Your own XState machines, as nodes and as actors">
        <a href={href("sequence")}>Sequence diagram</a>
        <Filter label="Filter nodes by path" resets={["nodes"]} />
      </Heading>
      <DurableKinds isOptional={lacksServices()} />
      <LiveKinds />
      {counts.length > 0 && <NodeCounts of={counts} isPartial={matching > (total ?? 0)} />}
      <List
        title="Machine nodes"
        name="nodes"
        live={live}
        keyOf={({ path }) => path}
        empty={prefix ? "No node matches." : "No node runs a machine. createNode({ machine }) creates one."}
        columns={{
          Node: ({ path }) => <Name of={path} screen="machine" />,
          Machine: ({ machine }) => <Name of={machine} />,
          Status: ({ status }) => <Status of={status} />,
          State: ({ state, problem }) => <Prose>{problem || state}</Prose>,
          "Last event": ({ steppedAtMs }) => steppedAtMs !== null && <span class="muted">{age(steppedAtMs)} ago</span>,
        }}
      >
        {matching > (total ?? 0) && (
          <span class="muted">
            The first {total} of {count(matching)}; filter to see the others
          </span>
        )}
      </List>
    </>
  );
}

export function Kinds() {
  return (
    <>
      <DurableKinds />
      <LiveKinds />
    </>
  );
}

/** Shows nothing to an application without live actors. */
function LiveKinds() {
  const live = useReading("liveKinds", {});
  const { value = [], failure } = live;
  const hasFailed = failure?.status !== undefined;
  if (value.length === 0 && !hasFailed) return null;
  return (
    <Card title="Live actors">
      <Loaded live={live}>
        {(kinds) => (
          <Table
            rows={kinds}
            keyOf={({ kind }) => kind}
            columns={{
              Kind: ({ kind }) => <Name of={kind} screen="live-actors" />,
              Actors: ({ total }) => count(total),
              States: ({ byState }) => <StateChips of={Object.entries(byState)} />,
              Replicas: ({ byReplica }) => Object.keys(byReplica).length,
            }}
          />
        )}
      </Loaded>
    </Card>
  );
}

/** An optional card is shown only if it has kinds. */
function DurableKinds({ isOptional = false }: { isOptional?: boolean }) {
  const live = useReading("actorKinds", {});
  if (isOptional && !live.value?.length) return null;
  return (
    <Card title="Durable actors">
      <Loaded live={live}>
        {(kinds) => (
          <Table
            rows={kinds}
            keyOf={({ kind }) => kind}
            empty="No kind of actor is running. Pass kinds to startApp({ actors }), or to actors(node).host()."
            columns={{
              Kind: ({ kind }) => <Name of={kind} screen="actors" />,
              Actors: ({ counts }) => counts && count(counts.total),
              States: ({ counts, problem }) =>
                counts ? <StateChips of={Object.entries(counts.byState)} /> : <Prose>{problem}</Prose>,
              Paused: ({ kind, counts }) => counts && <Paused kind={kind} actors={counts.byStatus.paused} />,
              Hosts: ({ hosts }) => hosts.length,
            }}
          />
        )}
      </Loaded>
    </Card>
  );
}

function Paused({ kind, actors }: { kind: string; actors: number }) {
  if (actors === 0) return <span class="muted">–</span>;
  return (
    <a href={href("actors", kind, { status: "paused" })}>
      <Badge tone="bad">{count(actors)} paused</Badge>
    </a>
  );
}

function StateChips({ of }: { of: readonly (readonly [state: string, count: number])[] }) {
  const largestFirst = of.toSorted(([a, one], [b, other]) => other - one || a.localeCompare(b));
  return <Chips of={largestFirst.map(([state, each]) => `${state || "running"}: ${count(each)}`)} />;
}

function NodeCounts({ of, isPartial }: { of: Read<"machines">["counts"]; isPartial: boolean }) {
  return (
    <TableCard
      title={isPartial ? "The listed machine nodes by state" : "Machine nodes by state"}
      rows={of}
      columns={{
        Machine: ({ machine }) => <Name of={machine} />,
        States: ({ states }) => <StateChips of={states} />,
      }}
    />
  );
}
