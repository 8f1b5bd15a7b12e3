/** The runs of workflows. */
import type { Read } from "../../../observe/model.js";
import { duration } from "../format.js";
import { Heading, Time } from "../parts/layout.js";
import { ActiveFilters, hrefWith, List, OpenById, rangeOf, StateFilter, useSteady } from "../parts/lists.js";
import { ExplainButton } from "../parts/reading.js";
import { Actions, Chips, Hosted, Meter, Name, State } from "../parts/services.js";
import type { Route } from "../router.js";

const ELSEWHERE =
  "For runs that are kept in PostgreSQL, set FRACTAL_TREE_POSTGRES_URL for the command, or give the handler its option runs.";

export function WorkflowsScreen({ query: { status, name, parent } }: Route) {
  const live = useSteady("runs", { status, name, parent, ...rangeOf("runs") });
  return (
    <>
      <Heading
        title="Workflows"
        note={live.value?.isPartial ? "The figures count the latest runs only" : "Runs, the latest first"}
      >
        <OpenById screen="run" />
      </Heading>
      <Hosted live={live} hint={ELSEWHERE}>
        {(runs) => (
          <>
            <StateFilter counts={runs.counts} name="status" list="runs" />
            <Runs value={runs} />
          </>
        )}
      </Hosted>
    </>
  );
}

function Runs({ value }: { value: Read<"runs"> }) {
  return (
    <List
      title="Runs"
      name="runs"
      live={{ value }}
      keyOf={({ id }) => id}
      empty={Object.values(value.counts).some(Boolean) ? "No run has this status." : `No run was found. ${ELSEWHERE}`}
      columns={{
        Run: ({ id }) => <Name of={id} screen="run" />,
        Workflow: ({ name }) => (
          <a class="named" href={hrefWith({ name, runs: "" })}>
            {name}
          </a>
        ),
        Status: ({ status }) => <State of={status} />,
        "Steps ended": ({ progress, status }) => <Meter value={progress.ended} max={progress.total} state={status} />,
        "Waits for": ({ waitsFor }) => <Chips of={waitsFor} />,
        Created: ({ createdMs }) => <Time atMs={createdMs} />,
        Duration: ({ createdMs, endedMs }) => <time>{duration((endedMs ?? Date.now()) - createdMs)}</time>,
        Actions: ({ id, actions }) => (
          <Actions of={actions} id={id}>
            <ExplainButton kind="run" id={id} />
          </Actions>
        ),
      }}
    >
      <ActiveFilters names={["status", "name", "parent"]} list="runs" />
    </List>
  );
}
