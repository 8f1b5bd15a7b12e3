/** The overview's tasks: how many have ended over time, how long they had waited, and why the others still wait. */
import type { Series } from "../../../../../../machines/tasks/reading/trend.js";
import type { Read } from "../../../../observe/model.js";
import { count, duration, withLocalTimes } from "../../format.js";
import { BarChart } from "../../parts/bar-chart.js";
import { Card, type Tone } from "../../parts/layout.js";
import { Loaded } from "../../parts/reading.js";
import { age, Name } from "../../parts/services.js";
import { href } from "../../router.js";
import { useOverviewReading } from "./pace.js";

type Queue = Read<"queues">["items"][number];

const QUEUES_READ = 200;
/** The server counts no more unhandled tasks than this. */
const UNHANDLED_READ = 200;
const TYPES_MAX = 5;
/** The last bar alone may hold only quick tasks, beside a queue whose tasks end rarely. */
const RECENT_BARS = 5;

export function TaskTrends() {
  const tasks = useOverviewReading("board", {}).value?.tasks;
  const trend = useOverviewReading("taskTrend", {});
  const states = ["running", "waiting", "limited", "delayed"] as const;
  const tools = states.map(
    (state) =>
      Boolean(tasks?.[state]) && (
        <a key={state} class="chip" href={href("tasks", "", { state })}>
          {count(tasks?.[state] ?? 0)} {state}
        </a>
      ),
  );
  return (
    <Card title="Tasks" tools={tools}>
      <Ended label="Completed" state="completed" tone="good" of={trend.value?.completed} total={tasks?.completed} />
      <Failed of={trend.value?.dead} total={tasks?.dead} />
      <Loaded live={trend}>{({ waits }) => <Waits of={waits} />}</Loaded>
    </Card>
  );
}

interface EndedProps {
  readonly label: string;
  readonly state: string;
  readonly tone: Tone;
  /** Missing until it is read, which may take seconds. */
  readonly of: Series | undefined;
  /** As the list counts them. The chart may be a few seconds behind. */
  readonly total: number | undefined;
  readonly remark?: string | undefined;
}

/** The chart is red only while a dead task needs attention: an actor or a workflow step may have taken the failure. */
function Failed({ of, total }: Pick<EndedProps, "of" | "total">) {
  const unhandled = useOverviewReading("tasks", { show: "unhandled", limit: 1 }).value?.total;
  const remark = describeHandled(total ?? 0, unhandled ?? null);
  return <Ended label="Failed (dead)" state="dead" tone={unhandled ? "bad" : "plain"} {...{ of, total, remark }} />;
}

function describeHandled(total: number, unhandled: number | null): string | undefined {
  if (unhandled === null || unhandled >= Math.min(total, UNHANDLED_READ)) return undefined;
  return unhandled === 0 ? "all handled" : `${count(total - unhandled)} handled`;
}

function Ended({ label, state, tone, of, total, remark }: EndedProps) {
  return (
    <div class="trend">
      <a href={href("tasks", "", { state })}>
        {label} <b>{total === undefined ? "–" : count(total)}</b>
        {remark}
      </a>
      {of && <BarChart label={`${label}, over time`} tone={tone} {...of} format={count} isSum />}
    </div>
  );
}

function Waits({ of }: { of: Series }) {
  const recent = of.values.filter((waitMs) => waitMs !== null).slice(-RECENT_BARS);
  return (
    <div class="trend">
      <div title="The mean time from due to started, in the highest of the latest bars">
        Waiting time <b>{recent.length === 0 ? "–" : duration(Math.max(...recent))}</b>
      </div>
      <BarChart label="Mean waiting time, over time" tone="active" {...of} format={duration} />
    </div>
  );
}

/** The root lists first what no worker can run, and then the longest queues. */
export function WaitingTasks() {
  const live = useOverviewReading("queues", { limit: QUEUES_READ });
  const types = [...Map.groupBy(live.value?.items ?? [], ({ type }) => type)];
  const more = types.length > TYPES_MAX && <a href={href("tasks")}>All queues</a>;
  return (
    <Card title="Queues" tools={more}>
      <Loaded live={live}>
        {({ hasMore }) =>
          types
            .slice(0, TYPES_MAX)
            .map(([type, queues]) => <Waiting key={type} type={type} queues={queues} isPartial={hasMore} />)
        }
      </Loaded>
      {live.value?.items.length === 0 && <p class="queue muted">No task is waiting.</p>}
    </Card>
  );
}

/** With `isPartial`, the type may have queues that were not read. */
function Waiting({ type, queues, isPartial }: { type: string; queues: readonly Queue[]; isPartial: boolean }) {
  const { isUnrunnable, explanation } = queues[0] as Queue;
  const link = (state: "waiting" | "limited") => {
    const tasks = queues.reduce((sum, queue) => sum + (queue[state] ?? 0), 0);
    if (tasks === 0) return null;
    return (
      <a class={`badge ${isUnrunnable ? "bad" : "warning"}`} href={href("tasks", "", { type, state })}>
        {isPartial && "at least "}
        {count(tasks)} {state}
      </a>
    );
  };
  return (
    <div class="queue">
      <div class="row">
        <Name of={type} link={href("tasks", "", { type })} />
        {link("waiting")}
        {link("limited")}
        <span class="muted">the first has waited {age(Math.min(...queues.map(({ sinceMs }) => sinceMs)))}</span>
      </div>
      <p class="muted">{withLocalTimes(explanation)}</p>
    </div>
  );
}
