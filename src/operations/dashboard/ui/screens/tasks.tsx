/** The board of tasks, and one task. */
import type { Read } from "../../../observe/model.js";
import type { Owned } from "../../../observe/words.js";
import { useReading } from "../api.js";
import { count, duration } from "../format.js";
import { Badge, Card, Facts, Heading, TableCard, Time } from "../parts/layout.js";
import { ActiveFilters, CountSelect, List, OpenById, rangeOf, StateFilter, useSteady } from "../parts/lists.js";
import { ExplainButton, Loaded } from "../parts/reading.js";
import {
  Actions,
  age,
  Chips,
  Deadline,
  Hosted,
  Meter,
  Name,
  Owner,
  Payloads,
  Prose,
  State,
  Thrown,
  Why,
} from "../parts/services.js";
import { DeleteTask } from "../parts/settling.js";
import { BulkTasks, PauseType } from "../parts/work-actions.js";
import { href, type Route } from "../router.js";

/** With a filter, the list that it filters is all there is, after the reasons why its tasks wait. */
export function TasksScreen({ query }: Route) {
  const { type, state, capability, show } = query;
  const live = useSteady("board", { type });
  const paused = useSteady("pausedTypes", { limit: 200 }).value?.items ?? [];
  const isFiltered = Boolean(query["state"] ?? query["type"] ?? query["capability"] ?? show);
  return (
    <>
      <Heading title="Tasks" note={live.value && <Load board={live.value} />}>
        {type && <PauseType type={type} isPaused={paused.some((each) => each.type === type)} />}
        <OpenById screen="task" />
      </Heading>
      <Hosted live={live}>
        {({ tasks }) => (
          <>
            {capability ? <StatesWith query={query} /> : <StateFilter counts={tasks} name="state" list="tasks" />}
            {(show === "paused" || (paused.length > 0 && !show)) && <PausedTypes />}
            {show === "unrunnable" && <Queues show={show} />}
            {!isFiltered && (
              <>
                <Queues />
                <Blockers />
                <Workers />
              </>
            )}
            {isFiltered && (state === "waiting" || state === "limited" || (type && !state)) && <Queues type={type} />}
            {show !== "paused" && show !== "unrunnable" && <Tasks query={query} />}
          </>
        )}
      </Hosted>
    </>
  );
}

function Load({ board: { unrunnable, used, slots, longestWaitMs } }: { board: Read<"board"> }) {
  return (
    <>
      {unrunnable > 0 && <Badge tone="bad">{count(unrunnable)} cannot run</Badge>}
      {count(used)} of {count(slots)} slots in use{longestWaitMs > 0 && ` · longest wait ${duration(longestWaitMs)}`}
    </>
  );
}

function StatesWith({ query: { type, capability } }: Pick<Route, "query">) {
  return (
    <Loaded live={useSteady("taskStates", { type, capability })}>
      {({ counts, isPartial }) => (
        <>
          <StateFilter counts={counts} name="state" list="tasks" />
          {isPartial && <p class="muted">The counts cover the newest 10,000 tasks with this capability.</p>}
        </>
      )}
    </Loaded>
  );
}

function TypeSelect({ query: { state, capability, show } }: Pick<Route, "query">) {
  const { types = [], isPartial } = useReading("taskTypes", { state, capability, show }).value ?? {};
  const counts = new Map(types.map((each) => [each.type, each.count]));
  return types.length === 0 ? null : (
    <CountSelect name="type" list="tasks" counts={counts} suffix={isPartial ? "+" : ""} />
  );
}

function PausedTypes() {
  return (
    <List
      title="Paused task types"
      name="types"
      live={useSteady("pausedTypes", rangeOf("types"))}
      empty="No task type is paused."
      keyOf={({ type }) => type}
      columns={{
        Type: ({ type }) => typeLink(type),
        "Paused for": ({ sinceMs }) => age(sinceMs),
        By: ({ by }) => <Name of={by} />,
        Reason: ({ reason }) => <Prose>{reason}</Prose>,
        Actions: ({ type }) => <PauseType type={type} isPaused />,
      }}
    >
      <ActiveFilters names={["show"]} list="types" />
    </List>
  );
}

function Queues({ type: wanted, show }: { type?: string | undefined; show?: "unrunnable" }) {
  const live = useSteady("queues", { type: wanted, show, ...rangeOf("queues") });
  return (
    <List
      title="Waiting, by type and capability"
      name="queues"
      live={live}
      empty={show ? "Every waiting task has a worker that can run it." : "No task waits for a worker."}
      columns={{
        Type: ({ type, waiting }) => typeLink(type, waiting > 0 ? "waiting" : "limited"),
        Needs: ({ needs }) => <Labels of={needs} />,
        Tasks: ({ waiting, limited, isUnrunnable }) => (
          <Badge tone={isUnrunnable ? "bad" : "warning"}>
            {count(waiting)} {isUnrunnable ? "cannot run" : "waiting"}
            {limited !== undefined && `, ${count(limited)} limited`}
          </Badge>
        ),
        "Waiting for": ({ sinceMs }) => age(sinceMs),
        Why: ({ explanation }) => <Prose>{explanation}</Prose>,
        Actions: ({ type, isPaused }) => <PauseType type={type} isPaused={isPaused} />,
      }}
    >
      <ActiveFilters names={["show"]} list="queues" />
    </List>
  );
}

function Blockers() {
  const live = useSteady("blockers", rangeOf("blockers"));
  if (!live.value?.items.length && !live.value?.offset && !live.failure) return null;
  return (
    <List
      title="Blockers"
      name="blockers"
      live={live}
      keyOf={({ help }) => help.id}
      empty="Nothing blocks a worker."
      columns={{
        Blocked: ({ task, worker }) => (task === null ? <Name of={worker} /> : <Name of={task} screen="task" />),
        Severity: ({ severity }) => <State of={severity} />,
        Reason: ({ message }) => <Prose>{message}</Prose>,
        Help: ({ help }) => (
          <Prose>
            <a href={href("task", help.id)}>{help.explanation}</a>
          </Prose>
        ),
      }}
    />
  );
}

function Workers() {
  return (
    <List
      title="Workers"
      name="workers"
      live={useSteady("workers", rangeOf("workers"))}
      keyOf={({ id }) => id}
      empty="No worker is registered. Pass handlers to startApp({ tasks }), or to tasks(node).work()."
      columns={{
        Worker: ({ id, path }) => <Name of={id} link={href("node", path ?? "")} />,
        Health: ({ health }) => <State of={health} />,
        Slots: ({ used, slots }) => <Meter value={used} max={slots} state="running" />,
        Types: ({ types }) => <Chips of={types.map((type) => typeLink(type))} />,
        Capabilities: ({ capabilities }) => <Labels of={capabilities} />,
        Completed: ({ completed }) => count(completed),
        Failed: ({ failed }) => count(failed),
      }}
    />
  );
}

function Tasks({ query }: Pick<Route, "query">) {
  const { state, type, capability, show } = query;
  const live = useSteady("tasks", { state, type, capability, show, ...rangeOf("tasks") });
  return (
    <List
      title={show ? "Dead tasks that need attention, oldest first" : "Tasks, newest first"}
      name="tasks"
      live={live}
      keyOf={({ id }) => id}
      empty="There are no such tasks."
      columns={{
        Task: ({ id }) => <Name of={id} screen="task" />,
        Type: (task) => typeLink(task.type, state),
        State: (task) => <State of={task.state} />,
        "In this state": ({ sinceMs }) => age(sinceMs),
        Worker: ({ worker }) => <Name of={worker} />,
        ...(live.value?.items.some(({ isAwaited }) => isAwaited !== undefined) && {
          Owner: (task: Owned) => <Owner of={task} />,
        }),
        Actions: ({ id, actions, isAwaited, ...task }) => (
          <Actions of={actions} id={id} isAwaited={isAwaited}>
            <ExplainButton kind="task" id={id} />
            <DeleteTask of={{ id, ...task }} />
          </Actions>
        ),
      }}
    >
      <ActiveFilters names={["state", "type", "capability", "show"]} list="tasks" />
      <TypeSelect query={query} />
      {live.value && <BulkTasks filter={show ? { state: "dead", type } : { state, type, capability }} />}
    </List>
  );
}

function typeLink(type: string, state?: string) {
  return <Name of={type} link={href("tasks", "", { type, state })} />;
}

function Labels({ of }: { of: Read<"task">["needs"] }) {
  return (
    <Chips
      of={of.map(({ label, text }) => (
        <a key={label} href={href("tasks", "", { capability: label })}>
          {text}
        </a>
      ))}
    />
  );
}

export function TaskScreen({ id }: Route) {
  const live = useReading("task", { id });
  return (
    <>
      <Heading
        title={`Task ${id}`}
        note={
          <>
            {live.value && <State of={live.value.state} />}
            <a href={href("tasks")}>All tasks</a>
          </>
        }
      >
        <Actions of={live.value?.actions ?? []} id={id} isAwaited={live.value?.isAwaited}>
          {live.value && <DeleteTask of={live.value} />}
        </Actions>
      </Heading>
      <Hosted live={live}>
        {(task) => (
          <>
            <Why state={task.obstacle ? "unrunnable" : task.state}>{task.explanation}</Why>
            <div class="columns">
              <About task={task} />
              <Card title="Payloads">
                <Payloads of={{ Input: task.input, Progress: task.progress, Result: task.result }} />
              </Card>
            </div>
            <Failures of={task.failures} />
          </>
        )}
      </Hosted>
    </>
  );
}

function About({ task }: { task: Read<"task"> }) {
  return (
    <Card title="About">
      <Facts
        of={{
          Type: typeLink(task.type),
          Needs: <Labels of={task.needs} />,
          Created: <Time atMs={task.createdMs} />,
          "Created by": <Name of={task.by} screen="node" />,
          [task.actor ? "Actor" : "Owner"]: (task.actor ?? task.isAwaited) !== undefined && <Owner of={task} />,
          Due: typeof task.dueMs === "number" && <Deadline atMs={task.dueMs} />,
          Worker: task.worker,
          Priority: task.priority,
          "Fair key": task.fairKey,
          Slots: task.cost,
          "Failed attempts": `${task.attempts} of ${task.attemptsMax}`,
          Interruptions: task.interruptions,
          Checkpoints: task.checkpoints?.join(", "),
        }}
      />
    </Card>
  );
}

function Failures({ of }: { of: Read<"task">["failures"] }) {
  return (
    <TableCard
      title="Failures"
      rows={of.toReversed()}
      empty="No attempt has failed."
      columns={{
        Time: ({ atMs }) => <Time atMs={atMs} />,
        Worker: ({ worker }) => <Name of={worker} />,
        Error: (failure) => <Thrown error={failure} />,
      }}
    />
  );
}
