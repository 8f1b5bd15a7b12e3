/** What stops a worker in the middle of a task, and whom it asks to remove that. */
import type { Assignment } from "../../../machines/tasks/requests.js";
import type { Needs } from "../../../machines/tasks/fitting.js";
import { known, oneOf, record } from "../../option-checks.js";
import type { FollowedTasks } from "./followed-tasks.js";
import { text } from "../client/request-checks.js";
import type { BoardLine } from "./board-line.js";
import { taskName, toWish } from "./task-options.js";
import { shortText } from "./task-values.js";

/** The type of the tasks that helpers run. */
const HELP = "help";

const PRIORITIES = { low: 2, medium: 4, high: 6, critical: 9 } as const;

export type Severity = keyof typeof PRIORITIES;

export interface BlockerOptions {
  /** What stops it, for people. */
  readonly message: string;
  /** The same for programs, as `missing_dependency`. @default "blocked" */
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
  /** The task that is blocked, and its worker. */
  readonly task: string;
  readonly worker: string;
}

export interface BlockedClaim {
  readonly line: BoardLine;
  readonly assignment: Assignment;
  /** Counts what has blocked this claim. */
  readonly place: number;
}

/** Resolves with what the helper returned. @throws TaskFailedError, InvalidOptionError, … */
export async function askForHelp(
  followed: FollowedTasks,
  { line, place, assignment: { id: task, worker, token } }: BlockedClaim,
  options: BlockerOptions,
): Promise<unknown> {
  known("options", record("options", options), ["message", "kind", "severity", "needs"]);
  const { kind = "blocked", severity = "medium", needs = {} } = options;
  const message = text("message", options.message);
  const priority = PRIORITIES[oneOf("severity", severity, ["low", "medium", "high", "critical"])];
  const input: Blocker = { message, kind: taskName("kind", kind), severity, task, worker };
  const id = `${HELP}-${token}-${place}`;
  const wish = { ...toWish({ type: HELP, input, needs, priority }), id };
  const follower = followed.add(id);
  try {
    await line.propose({
      type: "task.block",
      token,
      task: wish,
      message: shortText(`${kind} (${severity}): ${message}`),
    });
    followed.confirm(follower, line, 0);
  } catch (error) {
    followed.fail(follower, error);
  }
  return follower.result;
}
