/** What stops a worker, and whom it asks to remove that. */
import type { Assignment, RequestOf } from "../../../machines/tasks/requests.js";
import type { TaskSummary } from "../../../machines/tasks/reading/descriptions.js";
import type { Needs } from "../../../machines/tasks/limits/fitting.js";
import { shortened } from "../../base/mishaps.js";
import { known, oneOf, record } from "../../base/option-checks.js";
import type { FollowedTasks } from "../creator/followed-tasks.js";
import { type HostWaitOptions, waitOf } from "../../coordination/client/client.js";
import { text } from "../../coordination/client/request-checks.js";
import type { BoardLine } from "../client/board-line.js";
import { taskName } from "../task-names.js";
import { toNeeds, toWish } from "../task-options.js";

/** The type of the tasks that helpers run. */
export const HELP = "help";

const PRIORITIES = { low: 2, medium: 4, high: 6, critical: 9 } as const;

export type Severity = keyof typeof PRIORITIES;

export interface BlockerOptions {
  /** A description of what blocks the task. */
  readonly message: string;
  /** A code for what blocks the task, such as `missing_dependency`. @default "blocked" */
  readonly kind?: string;
  /** How urgent it is. @default "medium" */
  readonly severity?: Severity;
  /** What helpers must have, as the `needs` of a task. @default nothing */
  readonly needs?: Needs | readonly string[];
}

/** What the handler `help` of a helper gets as input. */
export interface Blocker {
  readonly message: string;
  readonly kind: string;
  readonly severity: Severity;
  /** What helpers must have. */
  readonly needs: Needs;
  /** The task that is blocked; null if the worker as a whole is. */
  readonly task: string | null;
  readonly worker: string;
}

/** A blocker that nobody has removed yet. */
export interface OpenBlocker extends Blocker {
  /** The task that is to remove it, and why that is where it is. */
  readonly help: TaskSummary & { readonly explanation: string };
}

export interface Blocked {
  readonly line: BoardLine;
  /** Unique on the board. */
  readonly name: string;
  readonly worker: string;
  /** Null if the worker as a whole is blocked. */
  readonly claim: Pick<Assignment, "id" | "token"> | null;
}

/** Resolves with what the helper returned. Like any task's result it need not be awaited. @throws InvalidOptionError at once */
export function askForHelp(
  followed: FollowedTasks,
  blocked: Blocked,
  options: BlockerOptions,
  wait?: HostWaitOptions,
): Promise<unknown> {
  const request = toRequest(blocked, options);
  const within = waitOf(wait);
  const follower = followed.add(request.task.id);
  blocked.line.propose(request).then(
    () => followed.confirm(follower, blocked.line, 0),
    (error: unknown) => followed.fail(follower, error),
  );
  return wait === undefined ? follower.result : followed.within(follower, within);
}

function toRequest(
  { name, worker, claim }: Blocked,
  options: BlockerOptions,
): RequestOf<"task.block" | "worker.block"> {
  known("options", record("options", options), ["message", "kind", "severity", "needs"]);
  const { kind = "blocked", severity = "medium" } = options;
  const needs = toNeeds("needs", options.needs);
  const message = text("message", options.message);
  const priority = PRIORITIES[oneOf("severity", severity, ["low", "medium", "high", "critical"])];
  const input: Blocker = { message, kind: taskName("kind", kind), severity, needs, task: claim?.id ?? null, worker };
  const task = { ...toWish({ type: HELP, input, needs, priority }), id: `${HELP}-${name}` };
  const report = { task, message: shortened(`${kind} (${severity}): ${message}`) };
  return claim === null
    ? { type: "worker.block", worker, ...report }
    : { type: "task.block", token: claim.token, ...report };
}
