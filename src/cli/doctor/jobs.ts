/** Finds the limits that hold up the task queue, and schedules that do not fire as their authors expect. */
import type { ScheduleTrouble } from "../../../machines/schedules/requests.js";
import { isNearlyFull } from "../../../machines/tasks/health.js";
import type { Endpoint } from "../../index.js";
import { schedulesHealth, tasksHealth } from "../../coordination/client/job-health.js";
import { describeRetrying } from "../../operations/observe/words.js";
import { formatCount, formatCounted } from "../format.js";
import { type Finding, judged } from "./finding.js";

const RETRYING_MAX = 10;
const RETRYING_CURE = 'see why with "fractal-tree explain task ID", then fix the cause or cancel the task';

/** Returns only warnings, so nothing for a healthy queue. */
export async function checkTaskLimits(client: Endpoint): Promise<readonly Finding[]> {
  const health = await tasksHealth(client);
  const { unfinished, tasksMax, behindOldRate, oldRates, behindKeysMax = 0, stranded = 0, behindMemory } = health;
  const retrying = health.retrying?.slice(0, RETRYING_MAX) ?? [];
  return [
    ...retrying.map((each) => judged("tasks", describeRetrying(each), [true, "warn", RETRYING_CURE])),
    judged("tasks", `${formatCount(unfinished)} of at most ${formatCount(tasksMax)} tasks are unfinished`, [
      isNearlyFull(health),
      "warn",
      "new tasks are rejected at the limit: add workers, cancel tasks, or raise the root's tasks.tasksMax",
    ]),
    judged(
      "tasks",
      `${formatCounted(behindOldRate, "task")} ${behindOldRate === 1 ? "waits" : "wait"} behind an old rate limit`,
      [behindOldRate > 0, "warn", oldRates.map(({ reason }) => reason).join("; ")],
    ),
    judged("tasks", `a limit holds up ${formatCounted(behindKeysMax, "task")} of keys beyond keysMax`, [
      behindKeysMax > 0,
      "warn",
      "raise the backlog's keysMax above the number of keys that wait for their limits at one time",
    ]),
    judged("tasks", `tasksMax keeps ${formatCounted(behindMemory?.waiting ?? 0, "due task")} in the backlog`, [
      behindMemory !== undefined,
      "warn",
      `${behindMemory?.reason}: cancel tasks, or raise the root's tasks.tasksMax`,
    ]),
    judged("tasks", `the root ignores a backlog with ${formatCounted(stranded, "task")}`, [
      stranded > 0,
      "warn",
      "unless you have given those tasks up, replace the root's option ignoreBacklog with backlog",
    ]),
  ].filter(({ status }) => status !== "ok");
}

/** Returns nothing for a tree without schedules. */
export async function checkSchedules(client: Endpoint): Promise<readonly Finding[]> {
  const health = await schedulesHealth(client);
  if (health.total === 0) return [];
  const total = formatCounted(health.total, "schedule");
  const [are, have] = health.total === 1 ? ["is", "has"] : ["are", "have"];
  const warning = ({ count, examples }: ScheduleTrouble, what: string): Finding => {
    const cure = examples.map(({ name, reason }) => `${name}: ${reason}`).join("; ");
    return judged("schedules", `${formatCount(count)} of ${total} ${what}`, [count > 0, "warn", cure]);
  };
  const warnings = [
    warning(health.blocked, `${are} blocked`),
    warning(health.dropping, `${have} dropped ticks lately`),
    warning(health.ambiguous, "may fire at other times than intended"),
  ].filter(({ status }) => status !== "ok");
  return warnings.length > 0 ? warnings : [judged("schedules", `${total}; ${formatCount(health.paused)} paused`)];
}
