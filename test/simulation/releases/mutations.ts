/** Known regressions, each with the kind of program and the measure that must show it. */
import type { Edit, Mutation } from "../mutations/mutation.js";
import type { Program } from "./programs/program.js";

export interface ReleaseMutation extends Mutation {
  readonly kind: Program["kind"];
  readonly measure: string;
}

function known(
  name: string,
  bug: string,
  [kind, measure]: readonly [Program["kind"], string],
  edit: Edit,
): ReleaseMutation {
  return { name, bug, kind, measure, edits: [edit], withinSeeds: 60 };
}

const SUPERVISOR = "machines/supervision/supervisor.ts";
const MACHINE_TIMER = { file: "src/statechart/actor-timers.ts", find: "entry, callback), delayMs)" };

export const RELEASE_MUTATIONS: readonly ReleaseMutation[] = [
  known("task-loses-last-attempt", "a task is dead one attempt early", ["retries", "task attempts"], {
    file: "machines/tasks/ends.ts",
    find: "attempts >= task.attemptsMax",
    replace: "attempts >= task.attemptsMax - 1",
  }),
  known("step-gets-extra-attempt", "a step is attempted once too often", ["retries", "step attempts"], {
    file: "machines/workflows/retry.ts",
    find: "failures >= maxAttempts",
    replace: "failures > maxAttempts",
  }),
  known("step-retries-under-new-key", "each attempt of a step has its own key", ["retries", "changed step keys"], {
    file: "src/workflows/execution/assignment.ts",
    find: "idempotencyKeyOf(run, stepId, firstToken)",
    replace: "idempotencyKeyOf(run, stepId, record.token)",
  }),
  known("backoff-never-resets", "a stable child keeps its backoff", ["restarts", "recovery after a stable run"], {
    file: SUPERVISOR,
    find: "{ attempt: 0, delayMs: 0 }",
    replace: "{ attempt: 0 }",
  }),
  known("backoff-never-grows", "every restart has the first delay", ["restarts", "recovery after a short run"], {
    file: SUPERVISOR,
    find: "backoff, child.delayMs, random)",
    replace: "backoff, 0, random)",
  }),
  known("earlier-siblings-restart", "rest_for_one restarts all children", ["restarts", "starts of a"], {
    file: SUPERVISOR,
    find: 'strategy === "one_for_all"',
    replace: 'strategy !== "one_for_one"',
  }),
  known("machine-timers-doubled", "a machine's timers take twice as long", ["machines", "timer of a state"], {
    ...MACHINE_TIMER,
    replace: "entry, callback), 2 * delayMs)",
  }),
  known("machine-timers-halved", "a machine's timers take half as long", ["machines", "timer of a delayed event"], {
    ...MACHINE_TIMER,
    replace: "entry, callback), delayMs / 2)",
  }),
  known("waiting-events-reversed", "a machine's latest event leaves first", ["machines", "events out of order"], {
    file: "src/tree/protocol/post.ts",
    find: "(this.#events ??= []).push(",
    replace: "(this.#events ??= []).unshift(",
  }),
  known("waiting-events-doubled", "a machine's event is sent twice", ["machines", "repeated events to the parent"], {
    file: "src/tree/protocol/post.ts",
    find: "(this.#events ??= []).push(event);",
    replace: "(this.#events ??= []).push(event, event), this.count++;",
  }),
  known(
    "done-told-as-down",
    "nodeChildren tells a finished child as down",
    ["lists", "kept jobs with wrong statuses"],
    {
      file: "src/events/child-runs.ts",
      find: 'this.#end(run, "done")',
      replace: 'this.#end(run, "down")',
    },
  ),
  known("events-reach-200-children", "a step's events reach only 200 targets", ["lists", "lost events to kept jobs"], {
    file: "src/machine-nodes/events/outbox.ts",
    find: "for (const lane of due)",
    replace: "for (const lane of due.slice(0, 200))",
  }),
  known("stop-skips-hooks", "a stop calls no stop hook", ["stops", "stop hooks in time"], {
    file: "src/tree/node/core/hooks.ts",
    find: "await this.#close(next); // HK1",
    replace: "void next;",
  }),
  known("ended-runs-deleted", "the store keeps only one ended run", ["work", "kept runs"], {
    file: "src/workflows/state/store-state.ts",
    find: "{ endedMax: 1_000 }",
    replace: "{ endedMax: 1 }",
  }),
  known("actor-calls-not-batched", "a caller sends an actor one event at a time", ["actors", "answers"], {
    file: "src/actors/cluster/calls/actor-calls.ts",
    find: "const BATCH_MAX = 128;",
    replace: "const BATCH_MAX = 1;",
  }),
  known("orphan-never-pauses", "onOrphaned: pause has no effect", ["sites", "documents in the replaced process"], {
    file: "src/tree/node/heartbeat/lease-chain.ts",
    find: "headPolicy: head.core.options.onOrphaned",
    replace: 'headPolicy: "continue"',
  }),
  known("release-overtakes-put", "a write leaves after a later release of a lock", ["locks", "lost updates"], {
    file: "src/coordination/store/store.ts",
    find: "const options = { until, answerBytes: answerBytesOf(request) };",
    replace: "await this.health(); const options = { until, answerBytes: answerBytesOf(request) };",
  }),
];
