/** All of users' machines in the tree. */
import type { Read } from "../../../observe/model.js";
import { count } from "../format.js";
import { Filter } from "../parts/controls.js";
import { Card, Heading, Table } from "../parts/layout.js";
import { List, rangeOf, useSteady } from "../parts/lists.js";
import { Status } from "../parts/machine-parts.js";
import { age, Chips, Name, Prose } from "../parts/services.js";
import type { Route } from "../router.js";

export function MachinesScreen({ query: { q: prefix } }: Route) {
  const live = useSteady("machines", { prefix, ...rangeOf("nodes") });
  const { matching = 0, total = 0, counts = [] } = live.value ?? {};
  return (
    <>
      <Heading title="Machines" note="Your own XState machines, as nodes and as durable actors">
        <Filter label="Node paths that begin with…" resets={["nodes"]} />
      </Heading>
      {counts.length > 0 && <NodeCounts of={counts} />}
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
          "Last event": ({ steppedAtMs }) => steppedAtMs !== null && <>{age(steppedAtMs)} ago</>,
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

function NodeCounts({ of }: { of: Read<"machines">["counts"] }) {
  return (
    <Card title="Machine nodes by state">
      <Table
        rows={of}
        empty=""
        columns={{
          Machine: ({ machine }) => <Name of={machine} />,
          States: ({ states }) => <Chips of={states.map(([state, nodes]) => `${state || "running"}: ${nodes}`)} />,
        }}
      />
    </Card>
  );
}
