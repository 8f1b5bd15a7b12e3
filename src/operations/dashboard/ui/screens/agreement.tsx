/** Who holds the log, and who holds or waits for locks, barriers and elections. */
import type { Read } from "../../../observe/model.js";
import { useReading } from "../api.js";
import { duration } from "../format.js";
import { Filter } from "../parts/controls.js";
import { Badge, Heading, NodeLink, Notice, Stats } from "../parts/layout.js";
import { List, rangeOf, useSteady } from "../parts/lists.js";
import { ExplainButton } from "../parts/reading.js";
import { age, Chips, Hosted, Meter, Name } from "../parts/services.js";
import type { Route } from "../router.js";

type Lock = Read<"locks">["items"][number];

export function AgreementScreen({ query: { q: prefix = "" } }: Route) {
  const live = useReading("host", {});
  return (
    <>
      <Heading title="Coordination" note={live.value && <Holder host={live.value} />}>
        <Filter label="Names that begin with…" resets={["locks", "barriers", "elections"]} />
      </Heading>
      <Hosted live={live}>
        {(host) => (
          <>
            {!isServing(host) && (
              <Notice tone="bad">
                The host cannot confirm that it holds the log {host.log}. The services do not answer until it can, or
                another root takes over. Check the servers that keep the log.
              </Notice>
            )}
            <Stats
              of={[
                ["Log", host.log],
                ["Holder", host.holder],
                ["Term", String(host.term)],
                ["Log position", host.index],
                ["Lease", duration(host.leaseMs)],
              ]}
            />
            <Locks prefix={prefix} />
            <Barriers prefix={prefix} />
            <Elections prefix={prefix} />
          </>
        )}
      </Hosted>
    </>
  );
}

function isServing({ isSure, isTakingOver = false, isSlow = false }: Read<"host">): boolean {
  return isSure || isTakingOver || isSlow;
}

function Holder({ host }: { host: Read<"host"> }) {
  const { path, hostname, pid } = host;
  const holdsLog = isServing(host);
  return (
    <>
      <Badge tone={holdsLog ? "good" : "bad"}>{holdsLog ? "Holds the log" : "Not confirmed"}</Badge>
      <NodeLink path={path} />
      <span>
        on {hostname}, process {pid}
      </span>
    </>
  );
}

/** Of the whole tree, or those that one node holds or waits for. */
export function Locks({ prefix, node }: { prefix?: string; node?: string }) {
  const live = useSteady("locks", { prefix, node, ...rangeOf("locks") });
  if (live.failure?.code === "NOT_HOSTED") return null;
  return (
    <List
      title={node ? "Locks held and awaited" : "Locks"}
      name="locks"
      live={live}
      keyOf={({ name }) => name}
      empty={prefix ? "No lock matches." : "No lock is held or waited for."}
      columns={{
        Lock: ({ name }) => <Name of={name} />,
        State: ({ waiting }) => (
          <Badge tone={waiting > 0 ? "warning" : "good"}>{waiting > 0 ? `${waiting} waiting` : "Held"}</Badge>
        ),
        "Held by": ({ holders, held }) => <Chips of={holders.map(owner)} total={held} />,
        "Queue, next first": ({ queue, waiting }) => <Chips of={queue.map(owner)} total={waiting} />,
        Why: ({ name }) => explain("lock", name),
      }}
    />
  );
}

function owner(each: Lock["holders" | "queue"][number]) {
  const isExpired = "isExpired" in each && each.isExpired;
  return (
    <>
      <Name of={each.caller} screen="node" /> {isExpired ? "expired" : each.mode} {age(each.sinceMs)}
    </>
  );
}

function Barriers({ prefix }: { prefix: string }) {
  return (
    <List
      title="Barriers"
      name="barriers"
      live={useSteady("barriers", { prefix, ...rangeOf("barriers") })}
      keyOf={({ name }) => name}
      empty={prefix ? "No barrier matches." : "No barrier is open."}
      columns={{
        Barrier: ({ name }) => <Name of={name} />,
        Arrived: ({ arrived, expected, state }) => <Meter value={arrived} max={expected} state={state} />,
        There: ({ present, arrived }) => <Chips of={present} total={arrived} />,
        Missing: ({ missing, arrived, expected }) => <Chips of={missing} total={expected - arrived} />,
        Why: ({ name }) => explain("barrier", name),
      }}
    />
  );
}

function Elections({ prefix }: { prefix: string }) {
  return (
    <List
      title="Elections"
      name="elections"
      live={useSteady("elections", { prefix, ...rangeOf("elections") })}
      keyOf={({ name }) => name}
      empty={prefix ? "No election matches." : "There are no elections."}
      columns={{
        Election: ({ name }) => <Name of={name} />,
        Leader: ({ leader }) => <Name of={leader?.caller} screen="node" />,
        Token: ({ leader }) => <code class="muted">{leader?.token}</code>,
        "Candidates, next first": ({ heirs }) => <Chips of={heirs.map(({ candidate }) => candidate)} />,
        Why: ({ name }) => explain("election", name),
      }}
    />
  );
}

function explain(kind: string, id: string) {
  return (
    <span class="buttons">
      <ExplainButton kind={kind} id={id} />
    </span>
  );
}
