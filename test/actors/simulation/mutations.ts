/** Known bugs of durable actors, which the simulation has to notice. */
import type { Mutation } from "../../simulation/mutations/mutation.js";
import { HANDOFF_BUGS } from "./handoffs/mutations.js";
import { type Bug, SCENARIO_BUGS } from "./scenario-mutations.js";

const SHARD = "src/actors/shard";
const COMMITTER = `${SHARD}/steps/committer.ts`;
const CALLS = "src/actors/cluster/calls/actor-calls.ts";
const LOGIC = "src/actors/statechart/durable-logic.ts";
const RESTORER = "src/actors/statechart/machine-restorer.ts";
const PERSIST = "src/actors/statechart/durable-persist.ts";
const PROGRESS = "machines/actors/progress.ts";
const WRITES = "src/actors/state/tables/writes.ts";

const BUGS: readonly Bug[] = [
  ["no-fence", "a former owner can still commit", "src/actors/state/memory.ts", "void previous?.release();", ""],
  [
    "failed-is-committed",
    "a commit that failed counts as stored",
    COMMITTER,
    'if (outcome.status === "committed") {',
    'if (outcome.status === "committed" || outcome.status === "failed") {',
  ],
  [
    "unfenced-read",
    "a read is answered without a commit",
    `${SHARD}/calls.ts`,
    "  const isKept =",
    '  if (call.type === "get") return done();\n  const isKept =',
  ],
  [
    "state-not-restored",
    "a restored machine is in its initial state",
    RESTORER,
    "const bare = { status, value,",
    "const bare = { status, value: {},",
  ],
  [
    "keys-not-stored",
    "idempotency keys are not committed",
    `${SHARD}/steps/step-commit.ts`,
    "if (key !== undefined) {",
    "if (false) {",
  ],
  [
    "no-rollback",
    "the step of a repeated key is kept",
    `${SHARD}/residents/resident.ts`,
    "this.keys.clear();\n    this.stepper.reset(this.#committed);",
    "this.keys.clear();",
  ],
  [
    "false-not-started",
    "a call that timed out in flight is reported as not started",
    CALLS,
    "(isInFlight || mayHaveBegun)",
    "mayHaveBegun",
  ],
  [
    "action-before-commit",
    "actions run inside the step",
    LOGIC,
    'tree.effect({ type: "action", name: type, run: () => exec(info, params) })',
    "exec(info, params)",
  ],
  [
    "sent-before-commit",
    "an event of sendToNode leaves inside the step",
    "src/actors/statechart/durable-actor.ts",
    'if (this.isStepping) this.effect({ type: "action", name: "xstate.sendTo", run: deliver });',
    "if (this.isStepping) deliver();",
  ],
  [
    "early-timer",
    "a timer that is nearly due fires with another one",
    `${SHARD}/steps/timeline.ts`,
    "timerAtMs(head) <= nowMs",
    "timerAtMs(head) <= nowMs + 100",
  ],
  [
    "cancel-ignored",
    "a cancelled timer fires",
    "src/actors/statechart/durable-timers.ts",
    "timer.source !== source || timer.id !== id",
    "true",
  ],
  ["timers-not-loaded", "a new owner does not read the wake times", `${SHARD}/shard.ts`, "this.#waker.start();", ""],
  ["outbox-not-loaded", "a new owner does not read the outbox", `${SHARD}/shard.ts`, "this.#outbox.start();", ""],
  [
    "sequence-not-stored",
    "a new owner forgets which messages have arrived",
    `${SHARD}/steps/step-commit.ts`,
    'if (input?.type === "message") this.counters.set',
    "if (false) this.counters.set",
  ],
  [
    "parked-overtaken",
    "a message overtakes one that waits for its retry",
    `${SHARD}/steps/stepper.ts`,
    "parked: [...head.parked, input.data]",
    "parked: [input.data, ...head.parked]",
  ],
  [
    "invocation-not-restarted",
    "a new owner leaves an actor with an invocation asleep",
    PROGRESS,
    "return isRunning || ",
    "return ",
  ],
  [
    "invocation-key-changes",
    "an invocation gets another key on each owner",
    `${SHARD}/invocations/invocations.ts`,
    "invocationKey(kind.name, record, spec.serial)",
    "invocationKey(kind.name, record, spec.serial) + store.token",
  ],
  [
    "failed-machine-kept",
    "the machine is not restored after a failed step",
    `${SHARD}/steps/stepper.ts`,
    "this.#actor = null; // SP1",
    "",
  ],
  [
    "older-overwrites",
    "an older host runs an actor that a newer version wrote",
    `${SHARD}/residents/activation.ts`,
    "compareVersions(version, kind.version) <= 0",
    "true",
  ],
  [
    "move-fails-calls",
    "a call is not repeated when its shard moves",
    CALLS,
    'result.error.code === "ACTOR_UNAVAILABLE"',
    "false",
  ],
  [
    "stale-claim-kept",
    "an idle owner never asks whether its claim still holds",
    "src/actors/cluster/hosting/shard-keeper.ts",
    "slot.open?.shard.confirm();",
    ";",
  ],
  [
    "never-sleeps",
    "idle actors stay in memory",
    `${SHARD}/residents/residents.ts`,
    "this.#sweepLater(this.#context.kind.settings.idleMs);",
    "",
  ],
  [
    "through-the-root",
    "every event passes the root",
    "src/actors/cluster/hosting/kind-host.ts",
    "offerDirectly(node, handlers.keys())",
    "() => {}",
  ],
  [
    "deletion-not-stored",
    "a deleted actor stays in the storage",
    WRITES,
    "for (const id of deletions)",
    "for (const id of [])",
  ],
  [
    "deletion-drops-parked",
    "the parked messages of a deleted actor are no dead letters",
    `${SHARD}/steps/stepper.ts`,
    "this.#head?.parked ?? []",
    "[]",
  ],
  [
    "incarnation-reused",
    "an actor inherits the invocation keys of a deleted one",
    `${SHARD}/steps/stepper.ts`,
    "randomId(this.#context.random, 20)",
    "this.#id",
  ],
  [
    "done-removed-early",
    "a finished actor is removed after half of doneMs",
    PROGRESS,
    "updatedAtMs + doneMs",
    "updatedAtMs + doneMs / 2",
  ],
  [
    "done-kept",
    "a finished actor that sleeps is never removed",
    PROGRESS,
    "0 : unpostponedWakeAtMs(progress, doneMs)",
    "0 : nextWakeAtMs(progress, null)",
  ],
  [
    "local-not-started",
    "an event to the caller's own node counts as not started while it is committed",
    CALLS,
    "pending.isInFlight = true;\n    try {",
    "try {",
  ],
  [
    "stale-wake-time",
    "a step stores the wake time of the step before it",
    `${SHARD}/steps/revision.ts`,
    "isSame ? base.#storedWakeAtMs",
    "#storedWakeAtMs in base ? base.#storedWakeAtMs",
  ],
  ["keys-purged-early", "the first purge removes all keys", WRITES, "value: key.expiresAtMs", "value: 0"],
  ["keys-kept", "expired keys are not purged", WRITES, "[KEYS, ACTORS, DEAD_LETTERS]", "[ACTORS, DEAD_LETTERS]"],
  [
    "child-timers-not-stored",
    "a child machine is stored without its timers",
    PERSIST,
    "? persistMachine(member, timers)",
    "? persistMachine(member, [])",
  ],
  [
    "child-state-not-restored",
    "a restored child machine is in its initial state",
    RESTORER,
    "const bare = { status, value,",
    "const bare = { status, value: scope.self._parent ? {} : value,",
  ],
  [
    "child-invocation-ignored",
    "the invocation of a child machine does not count as pending",
    PERSIST,
    "if (serial !== undefined &&",
    "if (path.length < 2 && serial !== undefined &&",
  ],
];

export const ACTOR_MUTATIONS: readonly Mutation[] = [...BUGS, ...SCENARIO_BUGS, ...HANDOFF_BUGS].map(
  ([name, bug, file, find, replace, ...more]) => ({
    name: `actor-${name}`,
    bug,
    edits: [{ file, find, replace }, ...more],
    withinSeeds: 2_000,
  }),
);
