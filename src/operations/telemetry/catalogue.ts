/** Every metric. Names and labels are public: boards and alerts depend on them. */

export interface Metric {
  readonly type: "counter" | "gauge" | "histogram";
  /** In OpenTelemetry's spelling. */
  readonly unit: "s" | "By" | "";
  /** `node` and `name` come from users and are bounded by `seriesMax`; the others have a few fixed values. */
  readonly labels: readonly string[];
  readonly help: string;
}

const metric =
  (type: Metric["type"], unit: Metric["unit"] = "") =>
  (help: string, ...labels: readonly string[]): Metric => ({ type, unit, help, labels: ["node", ...labels] });

const [timing, counter, gauge] = [metric("histogram", "s"), metric("counter"), metric("gauge")];

export const METRICS = {
  "call.duration": timing("Calls at their caller, retries included.", "name", "status"),
  "fan_out.duration": timing("Fan-outs until their last outcome.", "name", "status"),
  "handler.duration": timing("Handlers from their start until their answer.", "name", "status"),
  "handler.wait": timing("How long calls were queued before their handler started.", "name"),
  "task.duration": timing("Attempts at tasks.", "name", "status"),
  "task.wait": timing("How long tasks that were due waited for a worker.", "name"),
  "step.duration": timing("Attempts at steps of workflows.", "name", "status"),
  "lock.wait": timing("How long locks were waited for; the name is the mode.", "name", "status"),
  routed_calls: counter("Calls to direct pools, by route and by the reason for using the tree.", "route", "reason"),
  rejected_tickets: counter("Direct calls and sessions that had no valid ticket.", "reason"),
  restarts: counter("Restarts of children that a supervisor has decided."),
  escalations: counter("Times that a supervisor has given up on a child and failed."),
  child_deaths: counter("Children that were declared dead."),
  state_changes: counter("States that nodes have entered.", "state"),
  "machine.steps": counter("Steps of machine nodes, by the machine's status afterwards.", "name", "status"),
  "actor.steps": counter("Committed steps of durable actors, by what caused them.", "name", "source"),
  "actor.events": counter("Activations, failures, pauses and other events of actor hosts.", "name", "event"),
  "actor.commit.duration": timing("Commits of groups of steps to the actors' storage.", "name"),
  "actor.timer.delay": timing("How long after their deadline durable timers fired.", "name"),
  "live.starts": counter("Starts of live actors, without restarts after a crash.", "name"),
  "live.ends": counter("Ends of live actors: stopped, done, replaced or failed.", "name", "reason"),
  "live.broadcasts": counter("Broadcasts sent to rooms.", "name"),
  "live.gaps": counter("Gaps in another replica's broadcasts, counted for each local room.", "name"),
  "live.steps": counter("Events and starts of live actors, by the machine's status afterwards.", "name", "status"),
  "schedule.ticks": counter("Ticks by outcome. Ticks missed together count once.", "name", "outcome"),
  nodes: gauge("Nodes in this process.", "state"),
  "nodes.disconnected": gauge("Nodes in this process whose transport is down."),
  "nodes.troubled": gauge("Nodes in this process that have a trouble."),
  "handlers.running": gauge("Handlers of calls that run."),
  "handlers.queued": gauge("Calls that wait for a handler."),
  "handlers.limit": gauge("Handlers that may run at once: the concurrency, or the lowest limit that was found."),
  "handlers.abandoned": gauge("Tasks, steps and invocations that still run after their grace period.", "kind", "name"),
  "actor.calls.pending": gauge("Calls of this node that wait for durable or live actors.", "name"),
  "live.actors": gauge("Live actors in this process.", "name"),
  "live.states": gauge("Live actors in each state. A nested state also counts for its parent.", "name", "state"),
  "runs.queued": gauge("Due runs of workflows that wait for a slot. Replicas share one queue."),
  "root.nodes": gauge("Nodes of the whole tree, as its root knows it."),
  "root.available_nodes": gauge("Nodes of the whole tree that can work."),
  "root.troubled_nodes": gauge("Nodes of the whole tree that have a trouble."),
  "root.epoch": gauge("Epoch of the root: it changes with each takeover."),
  "host.up": gauge("1 if the host of services answers within 3 seconds, otherwise 0."),
  tasks: gauge("Tasks in the task queue.", "state"),
  "tasks.unrunnable": gauge("Tasks that no registered worker can run."),
  "tasks.longest_wait": metric("gauge", "s")("How long the oldest waiting task has waited."),
  "tasks.unfinished": gauge("Tasks that count against tasksMax."),
  "tasks.backlog": gauge("Tasks in the backlog, which do not count against tasksMax."),
  "tasks.unfinished_max": gauge("The limit tasksMax, at which new tasks go to the backlog or are rejected."),
  "tasks.behind_old_rate": gauge("Tasks that wait because older tasks hold back a raised rate limit."),
  schedules: gauge("Schedules that are active, blocked or paused.", "state"),
  "schedules.longest_delay": metric("gauge", "s")("How long the oldest due tick has waited."),
  workers: gauge("Workers that are registered with the task queue."),
  "workers.slots": gauge("Slots of all workers."),
  "workers.used_slots": gauge("Slots in use."),
  "store.keys": gauge("Keys in the store."),
  "store.size": metric("gauge", "By")("What the latest values in the store take."),
} as const;

export type MetricName = keyof typeof METRICS;

export const METRIC_NAMES = Object.keys(METRICS) as readonly MetricName[];

const UNIT_SUFFIXES = { s: "_seconds", By: "_bytes", "": "" } as const;

export function openTelemetryName(name: MetricName): string {
  return `fractal_tree.${name}`;
}

/** By the rules with which OpenTelemetry's names are translated, so that one board fits both. */
export function prometheusName(name: MetricName): string {
  const { type, unit } = METRICS[name];
  return `${openTelemetryName(name).replaceAll(".", "_")}${UNIT_SUFFIXES[unit]}${type === "counter" ? "_total" : ""}`;
}
