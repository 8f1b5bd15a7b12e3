/** The runs of workflows. */
import type { Read } from "../../../observe/model.js";
import type { Owned } from "../../../observe/words.js";
import { duration } from "../format.js";
import { nowMs } from "../clock.js";
import { Heading, Time } from "../parts/layout.js";
import { ActiveFilters, hrefWith, List, OpenById, rangeOf, StateFilter, useSteady } from "../parts/lists.js";
import { ExplainButton } from "../parts/reading.js";
import { Actions, Chips, Deadline, Hosted, Meter, Name, Owner, State, UndoState } from "../parts/services.js";
import { DeleteRun } from "../parts/settling.js";
import { BulkRuns } from "../parts/work-actions.js";
import type { Route } from "../router.js";
import { replicaPool } from "../tree.js";

const ELSEWHERE =
  "For runs that are kept in PostgreSQL, set FRACTAL_TREE_POSTGRES_URL for the command, or pass the option runs to dashboard().";

export function WorkflowsScreen({ query: { status, name, parent, tag, waitsFor, show } }: Route) {
  const filter = { status, name, parent, tag, waitsFor, show };
  const live = useSteady("runs", { ...filter, ...rangeOf("runs") });
  return (
    <>
      <Heading
        title="Workflows"
        note={live.value?.isPartial ? "The counts cover the newest 1,000 runs" : "Runs, newest first"}
      >
        <OpenById screen="run" />
      </Heading>
      <Hosted live={live} hint={ELSEWHERE}>
        {(runs) => (
          <>
            <StateFilter counts={runs.counts} name="status" list="runs" />
            <Runs value={runs} filter={filter} />
          </>
        )}
      </Hosted>
    </>
  );
}

export function workflowText({ name, definitionVersion }: Pick<Read<"run">, "name" | "definitionVersion">): string {
  return definitionVersion === undefined ? name : `${name} v${definitionVersion}`;
}

function Runs({ value, filter }: { value: Read<"runs">; filter: Route["query"] }) {
  return (
    <List
      title="Runs"
      name="runs"
      live={{ value }}
      keyOf={({ id }) => id}
      empty={
        Object.values(value.counts).some(Boolean)
          ? "No run has this status."
          : `No run was found. ${replicaPool() ? "" : ELSEWHERE}`
      }
      columns={{
        Run: ({ id }) => <Name of={id} screen="run" />,
        Workflow: (run) => <Name of={workflowText(run)} link={hrefWith({ name: run.name, runs: "", show: "" })} />,
        Status: ({ status, undo }) => (
          <span class="row">
            <State of={status} />
            <UndoState of={undo} />
          </span>
        ),
        "Steps ended": ({ progress, status }) => <Meter value={progress.ended} max={progress.total} state={status} />,
        "Waits for": ({ waitsFor, dueMs }) => (
          <>
            <Chips
              of={waitsFor.map((each) => (
                <a key={each} href={hrefWith({ waitsFor: each, runs: "", show: "" })}>
                  {each}
                </a>
              ))}
            />
            {dueMs ? (
              <div>
                until <Deadline atMs={dueMs} />
              </div>
            ) : null}
          </>
        ),
        Created: ({ createdMs }) => <Time atMs={createdMs} />,
        Duration: ({ createdMs, endedMs }) => <time>{duration((endedMs ?? nowMs()) - createdMs)}</time>,
        ...(value.items.some(({ actor }) => actor) && { Owner: (run: Owned) => <Owner of={run} /> }),
        Actions: ({ id, actions, isAwaited, ...run }) => (
          <Actions of={actions} id={id} isAwaited={isAwaited}>
            <ExplainButton kind="run" id={id} />
            <DeleteRun of={{ id, ...run }} />
          </Actions>
        ),
      }}
    >
      <ActiveFilters names={Object.keys(filter)} list="runs" />
      <BulkRuns filter={filter} />
    </List>
  );
}
