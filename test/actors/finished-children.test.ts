/** Every kind of machine forgets its finished children by the same rule. */
import { describe, expect, it } from "vitest";
import {
  type AnyActorRef,
  type AnyEventObject,
  type AnyStateMachine,
  assign,
  createMachine,
  enqueueActions,
  forwardTo,
  fromPromise,
  sendTo,
  spawnChild,
} from "xstate";
import { REMOVAL_BATCH } from "../../src/statechart/guards/child-pruner.js";
import { FINISHED_CHILDREN_KEPT as KEPT } from "../../src/statechart/guards/finished-children.js";
import { census } from "../support/census.js";
import { PATIENTLY } from "../support/patience.js";
import { ignoreStalls } from "../support/stall-free-clock.js";
import { KINDS, machineOf, runAs } from "./three-kinds.js";

ignoreStalls();

const job = createMachine({ initial: "over", states: { over: { type: "final" } } });
const waiter = createMachine({
  initial: "waiting",
  states: { waiting: { on: { end: "over" } }, over: { type: "final" } },
});
const jobs = (from: number, to: number): string[] => Array.from({ length: to - from }, (_, at) => `job-${from + at}`);

/** `ids` are the machine's children at its latest `look`. */
function dispatcher(config: object = {}) {
  const seen = { ids: [] as string[] };
  const spawn = enqueueActions(({ event, enqueue }) => {
    const { ids, src = "job", to } = event as AnyEventObject;
    for (const id of ids) enqueue.spawnChild(src, { id });
    if (to !== undefined) enqueue.sendTo(to, { type: "end" });
  });
  const look = assign(({ self }) => ((seen.ids = Object.keys(self.getSnapshot().children)), {}));
  const tell = sendTo(({ event }) => (event as AnyEventObject)["to"], { type: "end" });
  const on = { spawn: { actions: spawn }, look: { actions: look }, tell: { actions: tell } };
  const machine = machineOf(
    {
      context: {},
      on,
      ...config,
    },
    { job, waiter },
  );
  return { seen, machine };
}

function below(child: AnyStateMachine): AnyStateMachine {
  const forward = { actions: forwardTo("child") };
  const on = { spawn: forward, look: forward, tell: forward };
  return machineOf({ invoke: { id: "child", src: "child" }, on }, { child });
}

const spawning = (ids: string[], more = {}): AnyEventObject => ({ type: "spawn", ids, ...more });

async function run(kind: (typeof KINDS)[number], machine: AnyStateMachine, events: AnyEventObject[]): Promise<void> {
  await using running = await runAs(kind, machine, ["a"]);
  for (const event of [...events, { type: "look" }]) await running.send("a", event);
}

/** Spawns 200 jobs together, and then one more. */
const MANY = [spawning(jobs(0, 200)), spawning(["job-200"])];
const LATEST = jobs(200 - KEPT, 201);

describe.each(KINDS)("a %s machine", (kind) => {
  it.each([0, 2])("keeps the children that finished last, at depth %i", async (depth) => {
    const { seen, machine } = dispatcher();
    await run(kind, depth === 0 ? machine : below(below(machine)), MANY);
    expect(seen.ids).toEqual(LATEST);
  });

  it("keeps all children that it has spawned together", async () => {
    const { seen, machine } = dispatcher();
    await run(kind, machine, [spawning(jobs(0, 200))]);
    expect(seen.ids).toEqual(jobs(0, 200));
  });

  it("keeps a running child, and one that was spawned first but finished last", async () => {
    const { seen, machine } = dispatcher();
    const waiters = spawning(["running", "slow"], { src: "waiter" });
    await run(kind, machine, [waiters, spawning(jobs(0, 200)), { type: "tell", to: "slow" }, spawning(["job-200"])]);
    expect(seen.ids).toEqual(["running", "slow", ...LATEST.slice(1)]);
  });

  it("keeps a child that it invokes, and one that its context refers to", async () => {
    const context = ({ spawn }: { spawn: (src: string, options: object) => AnyActorRef }) => ({
      refs: [{ ref: spawn("job", { id: "held" }) }],
    });
    const { seen, machine } = dispatcher({ context, invoke: { id: "invoked", src: "job" } });
    await run(kind, machine, MANY);
    expect(seen.ids).toEqual(["held", "invoked", ...LATEST]);
  });

  it("ignores an event for a removed child, also in a step that spawns", async () => {
    const { seen, machine } = dispatcher();
    await run(kind, machine, [...MANY, { type: "tell", to: "job-0" }, spawning(["job-201"], { to: "job-1" })]);
    expect(seen.ids.at(-1)).toBe("job-201");
  });
});

describe.each(["supervised", "live"] as const)("a %s machine", (kind) => {
  it("keeps a child that a Map in its context refers to", async () => {
    const context = ({ spawn }: { spawn: (src: string, options: object) => AnyActorRef }) => ({
      refs: new Map([["a", spawn("job", { id: "held" })]]),
    });
    const { seen, machine } = dispatcher({ context });
    await run(kind, machine, MANY);
    expect(seen.ids).toEqual(["held", ...LATEST]);
  });

  it("releases the input of a finished child", async () => {
    const inputs = census();
    let count = 0;
    const upload = fromPromise<void, object>(async ({ input }) => void (inputs.note(input), count++));
    const spawn = spawnChild("upload", { id: "upload", input: () => ({ file: "large" }) });
    await using running = await runAs(kind, machineOf({ on: { spawn: { actions: spawn } } }, { upload }), ["a"]);
    for (const type of ["spawn", "look"]) await running.send("a", { type });

    expect(count).toBe(1);
    await expect.poll(inputs.alive, PATIENTLY).toBe(0);
  });

  it("still fails at an event for a misspelled child", async () => {
    const sent = run(kind, dispatcher().machine, [...MANY, { type: "tell", to: "jbo-0" }]);
    await expect(sent).rejects.toThrow(/Unable to send event to actor 'jbo-0'/);
  });

  it("removes children in batches, and stays bounded", async () => {
    const { seen, machine } = dispatcher();
    await run(
      kind,
      machine,
      jobs(0, 300).map((id) => spawning([id])),
    );
    expect(seen.ids.slice(-KEPT)).toEqual(jobs(300 - KEPT, 300));
    expect(seen.ids.length).toBeLessThanOrEqual(KEPT + REMOVAL_BATCH + 1);
  });
});
