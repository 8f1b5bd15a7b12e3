/** One run: its graph, timeline and events side by side, and the step that is selected in them. */
import type { Read } from "../../../observe/model.js";
import { isWait, toneOfState } from "../../../observe/words.js";
import { count, duration, forOperator } from "../format.js";
import { Badge, Card, Facts, Heading, Time } from "../parts/layout.js";
import { ActiveFilters, hrefWith, Pager, useSteady } from "../parts/lists.js";
import {
  Actions,
  Chips,
  Deadline,
  Hosted,
  Name,
  Owner,
  Payloads,
  State,
  Thrown,
  UndoState,
  Why,
  wordsOf,
} from "../parts/services.js";
import { DeleteRun, SettleStep } from "../parts/settling.js";
import { SendSignal } from "../parts/work-actions.js";
import { href, route, type Route } from "../router.js";
import { Graph } from "./run-graph.js";
import { workflowText } from "./workflows.js";

type Run = Read<"run">;

export function RunScreen({ id, query: { step, status, steps, events } }: Route) {
  const live = useSteady("run", { id, step, status, offset: steps, eventOffset: events });
  return (
    <>
      <Heading title={`Run ${id}`} note={live.value && <Summary run={live.value} />}>
        <Actions of={live.value?.actions ?? []} id={id} isAwaited={live.value?.isAwaited}>
          <SendSignal id={id} signals={live.value?.signals ?? []} />
          {live.value && <DeleteRun of={live.value} />}
        </Actions>
      </Heading>
      <Hosted live={live}>
        {(run) => (
          <>
            <Why state={run.status}>
              <Explanation of={run} />
            </Why>
            <div class="run">
              <Graph graph={run.graph} selected={step ?? ""} />
              <Timeline run={run} />
              <Events of={run.events} />
            </div>
            {run.selected ? <Step run={run} step={run.selected} /> : <About run={run} />}
          </>
        )}
      </Hosted>
    </>
  );
}

function Explanation({ of: { explanation, childRuns } }: { of: Pick<Run, "explanation" | "childRuns"> }) {
  return (
    <>
      {forOperator(explanation)}
      {childRuns.map((id) => (
        <span key={id}>
          {" · "}
          <a href={href("run", id)}>Open run {id}</a>
        </span>
      ))}
    </>
  );
}

function Summary({ run }: { run: Run }) {
  const { status, undo, name, counts, warnings, nowMs } = run;
  return (
    <>
      <State of={status} />
      <UndoState of={undo} />
      <Name of={workflowText(run)} link={href("workflows", "", { name })} />
      {Object.entries(counts).map(
        ([each, steps]) =>
          steps > 0 && (
            <a key={each} class={`chip dotted ${toneOfState(each)}`} href={hrefWith({ status: each, steps: "" })}>
              {count(steps)} {wordsOf(each).toLowerCase()}
            </a>
          ),
      )}
      {warnings > 0 && <Badge tone="warning">{count(warnings)} allowed to fail</Badge>}
      <span>
        as of <Time atMs={nowMs} />
      </span>
    </>
  );
}

function Timeline({ run }: { run: Run }) {
  const lengthMs = Math.max(1, (run.endedMs ?? Math.max(run.nowMs, run.updatedMs)) - run.createdMs);
  // Choosing a declared step folds the elements of another away, and the window with them.
  const isUnfolded = (run.steps.total ?? 0) > run.graph.total;
  const linkTo = (step: string) =>
    hrefWith({ step, events: "", ...(isUnfolded && !step.includes("[") && { steps: "" }) });
  return (
    <Card
      title="Timeline"
      tools={
        <>
          <ActiveFilters names={["status"]} list="steps" />
          <Pager name="steps" of={run.steps} />
        </>
      }
    >
      <div class="scrolls" tabIndex={0}>
        <table class="gantt">
          <thead>
            <tr>
              <th>Step</th>
              <th>
                <span class="row spread">
                  <span>0</span>
                  <span>{duration(lengthMs / 2)}</span>
                  <span>{duration(lengthMs)}</span>
                </span>
              </th>
            </tr>
          </thead>
          <tbody>
            {run.steps.items.map((step) => (
              <Lane key={step.id} step={step} link={linkTo(step.id)} zeroMs={run.createdMs} lengthMs={lengthMs} />
            ))}
          </tbody>
        </table>
        {run.steps.items.length === 0 && <p class="empty">There are no such steps.</p>}
      </div>
    </Card>
  );
}

function Lane({
  step,
  link,
  zeroMs,
  lengthMs,
}: {
  link: string;
  step: Run["steps"]["items"][number];
  zeroMs: number;
  lengthMs: number;
}) {
  const { id, status, explanation, spans } = step;
  const bar = ({ status: was, fromMs, toMs }: (typeof spans)[number], place: number) => {
    const forMs = (toMs ?? zeroMs + lengthMs) - fromMs;
    const style = { left: `${(100 * (fromMs - zeroMs)) / lengthMs}%`, width: `${(100 * forMs) / lengthMs}%` };
    const label = `${was === "pending" ? "interrupted" : was}, ${duration(forMs)}`;
    return (
      <i
        key={place}
        class={`${toneOfState(was)} ${isWait(was) ? "idle" : ""}`}
        style={style}
        role="img"
        title={label}
      />
    );
  };
  return (
    <tr class={id.includes("[") && step.undoes === undefined ? "element" : ""}>
      <td>
        <a
          class={`dotted ${toneOfState(step.shownAs)}`}
          href={link}
          title={`${id} ${explanation || status}`}
          aria-current={id === route.value.query["step"]}
        >
          {id}
        </a>
      </td>
      <td>
        <div class="track">{spans.length === 0 ? wordsOf(status) : spans.map(bar)}</div>
      </td>
    </tr>
  );
}

function Events({ of }: { of: Run["events"] }) {
  return (
    <Card
      title="Events"
      tools={
        <>
          <ActiveFilters names={["step"]} list="events" />
          <Pager name="events" of={of} />
        </>
      }
    >
      {of.items.length === 0 && <p class="empty">No events among the run's latest changes.</p>}
      <ol class="scrolls history" tabIndex={0}>
        {of.items.map(({ atMs, what, step, by, message }, place) => {
          const [subject, verb = ""] = what.split(".");
          return (
            <li key={place}>
              <Time atMs={atMs} />
              <div>
                <bdi>{step ?? subject}</bdi> <b class={toneOfState(verb)}>{wordsOf(verb).toLowerCase()}</b>
                {by && ` by ${by}`}
                <div class="muted">{message}</div>
              </div>
            </li>
          );
        })}
      </ol>
    </Card>
  );
}

function Step({ run, step }: { run: Run; step: NonNullable<Run["selected"]> }) {
  return (
    <div class="columns">
      <Card
        title="Selected step"
        tools={
          <Actions of={step.actions} id={run.id} step={step.id} isAwaited={run.isAwaited}>
            <SendSignal id={run.id} step={step.id} signals={step.signals} />
            <SettleStep id={run.id} step={step} />
          </Actions>
        }
      >
        <Facts
          of={{
            Step: (
              <span class="row">
                <Name of={step.id} />
                <State of={step.status} />
                {step.shownAs !== step.status && <State of={step.shownAs} />}
              </span>
            ),
            Why: step.explanation && <Explanation of={step} />,
            Deadline: step.dueMs !== undefined && <Deadline atMs={step.dueMs} />,
            Type: step.undoes === undefined ? `${step.type} (${step.kind})` : `undo of ${step.undoes}`,
            Node: step.node && <Name of={step.node} screen="node" />,
            Children: step.kind === "workflow" && (
              <a href={href("workflows", "", { parent: run.id })}>The runs that this run has started</a>
            ),
            "Failed attempts": step.failures || null,
            Interruptions: step.interruptions || null,
            "Ended by": step.by,
            Error: step.error && <Thrown error={step.error} />,
          }}
        />
      </Card>
      <Card title="Payloads">
        <Payloads of={{ "Declared input": step.input, Progress: step.progress, Result: step.result }} />
      </Card>
    </div>
  );
}

function About({ run }: { run: Run }) {
  return (
    <div class="columns">
      <Card title="About">
        <Facts
          of={{
            Created: <Time atMs={run.createdMs} />,
            Ended: run.endedMs !== null && <Time atMs={run.endedMs} />,
            Orchestrator: run.owner,
            "Waits for": run.waitsFor.length > 0 && <Chips of={run.waitsFor} />,
            Deadline: run.deadlineMs !== null && <Deadline atMs={run.deadlineMs} />,
            Parent: run.parent && <Name of={run.parent} screen="run" />,
            Actor: run.actor && <Owner of={run} />,
            Tags: run.tags.join(", "),
            "Definition version": run.definitionVersion,
            "State version": run.version,
          }}
        />
      </Card>
      <Card title="Payloads">
        <Payloads of={{ Variables: run.variables, Context: run.context, Output: run.output }} />
      </Card>
    </div>
  );
}
