/** Known bugs of the tasks and workflow runs that actors invoke. */
import type { Bug } from "../scenario-mutations.js";

const STEPS = "src/actors/shard/handoff-steps.ts";
const ROOT = "machines/tasks/handoffs.ts";

export const HANDOFF_BUGS: readonly Bug[] = [
  [
    "handoff-restarted",
    "a start that is sent again creates its task again",
    ROOT,
    "if (start.sequence <= through) continue;",
    "",
  ],
  [
    "handoff-begun-unasked",
    "a run begins although its actor no longer waits",
    "src/actors/handoffs/workflow-channel.ts",
    "this.#holder.isAwaited(start)",
    "Promise.resolve(true)",
  ],
  [
    "handoff-cancel-overtakes",
    "a cancel that arrives before its start is forgotten",
    ROOT,
    "end.isCancel && end.sequence > started",
    "false",
  ],
  [
    "handoff-outlives-actor",
    "a deletion cancels nothing",
    "src/actors/shard/stepper.ts",
    "cancelsOf(this.#context, this.#head)",
    "undefined",
  ],
  [
    "handoff-not-undone",
    "a cancel that comes after the run's end undoes nothing",
    "src/workflows/held/held-runs.ts",
    "if (isCancel || runsAgain) cancelChild",
    'if (isCancel && run.status !== "completed") cancelChild',
  ],
  [
    "handoff-redriven",
    "a retry starts a task that its actor has given up",
    "machines/tasks/owners.ts",
    "if (isAwaited !== false) return null;",
    "if (isAwaited !== undefined) return null;",
  ],
  [
    "handoff-before-undo",
    "a run begins before its predecessor is undone",
    "src/workflows/held/held-runs.ts",
    "if (predecessor !== undefined) run.awaitPredecessor();",
    "",
  ],
  [
    "handoff-cancelled-by-load",
    "loading an actor ends its tasks and runs",
    STEPS,
    "active.delete(serial));",
    "active.delete(serial) && step.head === undefined);",
  ],
  [
    "handoff-forgotten",
    "the root forgets a result that was not applied",
    "machines/tasks/retention.ts",
    "board.kept.set(id, row);",
    "",
  ],
  [
    "handoff-any-result",
    "the result of an earlier entry is applied to the next",
    STEPS,
    "each.id === input.id",
    "each.type === input.service",
  ],
  [
    "handoff-not-repeated",
    "a resumed actor does not get the result that it could not take",
    "src/actors/shard/handoffs.ts",
    "this.#channel?.repeat(id);",
    "",
  ],
  [
    "handoff-unwatched",
    "a new owner does not ask for results",
    "src/actors/shard/shard.ts",
    "this.#handoffs.start();",
    "",
  ],
  ["handoff-kept-for-ever", "a released task stays at the root", ROOT, 'board.drop("kept", id);', ""],
  [
    "handoff-awake",
    "each new owner wakes the actors that wait",
    "machines/actors/progress.ts",
    "handoffOf(progress, serial) === undefined",
    "true",
  ],
  [
    "handoff-given-up",
    "the previous release gives up the commands that it cannot deliver",
    "src/actors/shard/handoff-commands.ts",
    "const NEVER_MS = 8_640_000_000_000_000;",
    "const NEVER_MS = 0;",
    {
      file: "src/actors/shard/outbox-queue.ts",
      find: "clock.wallNow() < sentAtMs + deliveryTimeoutMs",
      replace: "sentAtMs === 0 || clock.wallNow() < sentAtMs + deliveryTimeoutMs",
    },
  ],
];
