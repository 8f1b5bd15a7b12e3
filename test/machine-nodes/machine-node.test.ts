/** A user's machine as a node. */
/* oxlint-disable typescript/no-unnecessary-type-assertion -- XState infers a machine's types from `{} as` */
import { afterEach, describe, expect, expectTypeOf, it } from "vitest";
import { assign, createMachine, fromCallback, fromPromise, setup } from "xstate";
import {
  callTree,
  createClient,
  createNode,
  DependencyDownError,
  machineAt,
  type MachineView,
  memoryTransport,
  type Node,
  nodeOf,
  nodeState,
  type NodeStateEvent,
  type StartContext,
} from "../../src/index.js";
import { FOLLOW_MACHINE, type StepCursor } from "../../src/machine-nodes/views/operations.js";
import { SimulatedClock } from "../../src/testing/index.js";
import { eventually } from "../support/eventually.js";

type Options = Omit<Parameters<typeof createNode>[0], "path" | "transport">;

const DAY_MS = 86_400_000;

const pump = setup({
  types: {} as {
    input: { rpm: number } | undefined;
    context: { rpm: number };
    events: { type: "start"; rpm: number } | { type: "primed" | "halt" | "jam" | "retire" };
    output: { rpm: number };
  },
}).createMachine({
  context: ({ input }) => ({ rpm: input?.rpm ?? 0 }),
  output: ({ context }) => context,
  initial: "idle",
  on: {
    retire: ".retired",
    jam: {
      actions: () => {
        throw Object.assign(new Error("a stone"), { code: "JAMMED" });
      },
    },
  },
  states: {
    idle: { on: { start: { target: "on", actions: assign({ rpm: ({ event }) => event.rpm }) } } },
    on: {
      tags: "busy",
      initial: "priming",
      on: { halt: "idle" },
      states: { priming: { on: { primed: "pumping" } }, pumping: {} },
    },
    retired: { type: "final" },
  },
});

const started: { stop(): Promise<void> }[] = [];

afterEach(async () => {
  for (const endpoint of started.splice(0).toReversed()) await endpoint.stop();
});

async function plantWith(options: Options, transport = memoryTransport()): Promise<Node> {
  const plant = createNode({ path: "plant", transport, supervision: { backoff: { baseMs: 1 } }, ...options });
  started.push(plant);
  await plant.start();
  await plant.until("SYNCHRONIZED");
  return plant;
}

async function pumpAt(options: object = {}) {
  const plant = await plantWith({ children: [{ id: "pump", machine: pump, ...options }] });
  return { plant, handle: machineAt<typeof pump>(plant, "plant.pump") };
}

/** Resolves once the watch has its first view. */
async function watching(views: AsyncIterable<MachineView>) {
  const seen: MachineView[] = [];
  const ended = (async () => {
    for await (const view of views) seen.push(view);
  })();
  await eventually(() => expect(seen).not.toEqual([]));
  return { seen, ended };
}

describe("a caller", () => {
  it("sends events, reads the view and waits for a nested state, from a client", async () => {
    const transport = memoryTransport();
    await plantWith({ children: [{ id: "pump", machine: pump, input: { rpm: 5 } }] }, transport);
    const client = createClient({ root: "plant", name: "panel", transport });
    started.push(client);
    const handle = machineAt<typeof pump>(client, "plant.pump");
    expect(await handle.get()).toEqual({ value: "idle", context: { rpm: 5 }, status: "active", tags: [] });
    const view = await handle.send({ type: "start", rpm: 900 });
    expect(view).toEqual({ value: { on: "priming" }, context: { rpm: 900 }, status: "active", tags: ["busy"] });
    const pumping = handle.until({ on: "pumping" });
    await handle.send({ type: "primed" });
    expect((await pumping).value).toEqual({ on: "pumping" });
    expectTypeOf(view.context).toEqualTypeOf<{ rpm: number }>();
  });

  it("watches every change up to the final view, and no ignored event", async () => {
    const { handle } = await pumpAt();
    const { seen, ended } = await watching(handle.watch());
    const events = [{ type: "halt" }, { type: "start", rpm: 1 }, { type: "halt" }, { type: "retire" }] as const;
    await Promise.all(events.map((event) => handle.send(event)));
    await ended;
    expect(seen.map(({ value }) => value)).toEqual(["idle", { on: "priming" }, "idle", "retired"]);
    expect(seen.at(-1)).toMatchObject({ status: "done", output: { rpm: 1 } });
  });

  it("watches across a crash, until its signal aborts", async () => {
    const { handle } = await pumpAt();
    const abort = new AbortController();
    const { seen, ended } = await watching(handle.watch({ signal: abort.signal }));
    await expect(handle.send({ type: "jam" })).rejects.toMatchObject({ code: "MACHINE_CRASHED", path: "plant.pump" });
    await eventually(() => expect(seen.map(({ status }) => status)).toEqual(["active", "error", "active"]));
    expect(seen[1]?.error).toBe("a stone");
    abort.abort();
    await ended;
  });

  it("sees a state that lasts for one event, and learns that a finished machine reaches no other", async () => {
    const { handle } = await pumpAt();
    const [brief, never] = [handle.until({ on: "priming" }), handle.until({ on: "pumping" }).catch((e: unknown) => e)];
    await handle.get();
    await Promise.all([handle.send({ type: "start", rpm: 1 }), handle.send({ type: "retire" })]);
    expect((await brief).context).toEqual({ rpm: 1 });
    expect(await never).toMatchObject({ code: "MACHINE_NOT_RUNNING" });
  });

  it("still gets the final view after the node has ended", async () => {
    const { plant, handle } = await pumpAt({ input: { rpm: 4 } });
    await handle.send({ type: "retire" });
    await eventually(() => expect(plant.whichChildren()).toMatchObject([{ state: "stopped" }]));
    expect(await handle.until("retired")).toMatchObject({ status: "done", output: { rpm: 4 } });
    expect((await handle.get()).status).toBe("done");
    await expect(handle.until("idle")).rejects.toMatchObject({ code: "MACHINE_NOT_RUNNING" });
  });

  it("rejects an event for a finished machine as not running, while its node stops and afterwards", async () => {
    const { plant, handle } = await pumpAt();
    const notRunning = { code: "MACHINE_NOT_RUNNING", message: expect.stringMatching(/"retired"|"done"/) };
    await handle.send({ type: "retire" });
    await expect(handle.send({ type: "retire" })).rejects.toMatchObject(notRunning);
    await eventually(() => expect(plant.whichChildren()).toMatchObject([{ state: "stopped" }]));
    await expect(handle.send({ type: "retire" })).rejects.toMatchObject(notRunning);
  });

  it.each([
    ["machine", { machine: pump }],
    ["start", { start: ({ path, transport }: StartContext) => createNode({ path, transport, machine: pump }) }],
  ])("stops waiting for a terminated child that was declared with %s", async (_, spec) => {
    const plant = await plantWith({ children: [{ id: "pump", ...spec }] });
    const handle = machineAt<typeof pump>(plant, "plant.pump");
    const { seen, ended } = await watching(handle.watch());
    await plant.terminateChild("pump");
    await ended;
    expect(seen.map(({ status }) => status)).toEqual(["active", "stopped"]);
    await expect(handle.until("idle")).rejects.toMatchObject({ code: "MACHINE_NOT_RUNNING" });
  });

  it("gets the last view of a node that stops while the watcher is between two requests", async () => {
    const clock = new SimulatedClock();
    const start = ({ path, transport }: StartContext) => createNode({ path, transport, clock, machine: pump });
    const children = [{ id: "pump", start }];
    const plant = createNode({ path: "plant", transport: memoryTransport({ clock }), clock, children });
    const shortly = async <Result>(work: Promise<Result>): Promise<Result> =>
      (await Promise.all([work, clock.advance(100)]))[0];
    const follow = (cursor: StepCursor) =>
      shortly(plant.call("plant.pump", FOLLOW_MACHINE, { ...cursor, watcher: "slow", waitMs: 1_000 }));
    await shortly(plant.start());
    const { boot, after } = await follow({ boot: "", after: 0 });
    const terminated = plant.terminateChild("pump");
    await clock.advance(200);
    expect((await follow({ boot, after })).views).toMatchObject([{ status: "stopped" }]);
    await shortly(terminated.then(() => plant.stop()));
  });

  it("keeps watching a machine that is restarted with its sibling", async () => {
    const children = ["a", "b"].map((id) => ({ id, machine: pump }));
    const plant = await plantWith({ children, supervision: { strategy: "one_for_all", backoff: { baseMs: 100 } } });
    const { seen } = await watching(machineAt(plant, "plant.b").watch());
    await expect(machineAt(plant, "plant.a").send({ type: "jam" })).rejects.toThrow("a stone");
    await eventually(() => expect(seen.map(({ status }) => status)).toEqual(["active", "stopped", "active"]));
  });

  it("times out, and does not hold up its own node's stop", async () => {
    const { plant, handle } = await pumpAt({ restart: "permanent" });
    await expect(handle.until("on", { timeoutMs: 20 })).rejects.toMatchObject({ code: "WAIT_TIMED_OUT" });
    const waiting = handle.until("on").catch((error: unknown) => error);
    const { ended } = await watching(handle.watch());
    await plant.stop({ timeoutMs: 600_000 });
    expect(await waiting).toMatchObject({ code: "NODE_ENDED" });
    await ended;
  });
});

describe("supervision", () => {
  it("restarts a crashed machine from its input, and is told the error's code", async () => {
    const failures: object[] = [];
    const { handle } = await pumpAt({ input: { rpm: 7 }, onFailure: (failure: object) => void failures.push(failure) });
    await handle.send({ type: "start", rpm: 1 });
    await expect(handle.send({ type: "jam" })).rejects.toThrow("crashed on the event jam: a stone");
    expect((await handle.until("idle")).context).toEqual({ rpm: 7 });
    expect(failures).toMatchObject([{ kind: "failed", code: "JAMMED", reason: "the machine crashed: a stone" }]);
  });

  it.each([
    ["at once", createMachine({ initial: "end", states: { end: { type: "final" } } })],
    ["later", createMachine({ initial: "a", states: { a: { after: { 5: "end" } }, end: { type: "final" } } })],
  ])("takes a final state that comes %s as a normal exit", async (_, machine) => {
    const plant = await plantWith({});
    const exits = plant.events("child.exited");
    await plant.startChild({ id: "job", machine });
    expect((await exits.next()).value).toMatchObject({ exit: { kind: "normal" } });
    await eventually(() => expect(plant.whichChildren()).toMatchObject([{ state: "stopped", generation: 1 }]));
    expect(plant.state).toBe("SYNCHRONIZED");
  });

  it.each([
    ["a context factory that throws", { context: () => JSON.parse("{") as object }, /JSON/],
    ["an async action that rejects", { entry: () => Promise.reject(new Error("late")) }, /late/],
    [
      "an endless always loop",
      { initial: "a", states: { a: { always: "b" }, b: { always: "a" } } },
      /10000 microsteps/,
    ],
    [
      "an endless loop in an invoked machine",
      { invoke: { src: createMachine({ initial: "a", states: { a: { always: "b" }, b: { always: "a" } } }) } },
      /10000 microsteps/,
    ],
  ])("takes %s as a crash", async (_, config, reason) => {
    const plant = createNode({
      path: "plant",
      transport: memoryTransport(),
      children: [{ id: "bad", machine: createMachine(config), restart: "temporary" }],
    });
    started.push(plant);
    const exits = plant.events("child.exited");
    await plant.start();
    expect((await exits.next()).value).toMatchObject({
      exit: { kind: "failed", reason: expect.stringMatching(reason) },
    });
  });

  it("learns that a dependency is down", async () => {
    const plant = await plantWith({});
    const exits = plant.events("child.exited");
    const src = fromPromise(() => Promise.reject(new DependencyDownError("no database")));
    await plant.startChild({ id: "db", machine: createMachine({ invoke: { src } }), restart: "temporary" });
    expect((await exits.next()).value).toMatchObject({ exit: { kind: "dependencyDown" } });
  });

  it("is a root's own recovery", async () => {
    const plant = await plantWith({ machine: pump, input: { rpm: 3 }, backoff: { baseMs: 1 } });
    const handle = machineAt<typeof pump>(plant, "plant");
    await handle.send({ type: "start", rpm: 1 });
    await expect(handle.send({ type: "jam" })).rejects.toMatchObject({ code: "MACHINE_CRASHED" });
    expect((await handle.until("idle")).context).toEqual({ rpm: 3 });
  });

  it("makes children from a template, with args as input", async () => {
    const plant = await plantWith({ supervision: { template: { machine: pump } } });
    await plant.startChild({ id: "p1", args: { rpm: 11 } });
    expect((await machineAt(plant, "plant.p1").get()).context).toEqual({ rpm: 11 });
  });

  it.each(["crash", "stop"])("leaves no invoked actor running after a %s", async (end) => {
    let running = 0;
    const listener = fromCallback(() => {
      running++;
      return () => void running--;
    });
    const machine = createMachine({
      invoke: [{ src: listener }, { src: createMachine({ invoke: { src: listener } }) }],
      on: { crash: { actions: assign(() => JSON.parse("{") as object) } },
    });
    const plant = await plantWith({ children: [{ id: "m", machine, restart: "temporary" }] });
    expect(running).toBe(2);
    if (end === "stop") await plant.terminateChild("m");
    else await expect(machineAt(plant, "plant.m").send({ type: "crash" })).rejects.toThrow("crashed");
    expect(running).toBe(0);
  });
});

describe("ready-made logic", () => {
  it("calls the tree, and cancels the call when the state is left", async () => {
    let signal: AbortSignal | undefined;
    const machine = setup({
      types: {} as { context: { price: number } },
      actors: { price: callTree<number, string>("plant", "price"), hang: callTree(() => "plant", "hang") },
    }).createMachine({
      context: { price: 0 },
      initial: "asking",
      states: {
        asking: {
          invoke: {
            src: "price",
            input: "A1",
            onDone: { target: "hanging", actions: assign({ price: ({ event }) => event.output }) },
          },
        },
        hanging: { invoke: { src: "hang" }, on: { leave: "left" } },
        left: {},
      },
    });
    const commands = {
      price: (sku: string) => sku.length,
      hang: (_: unknown, context: { signal: AbortSignal }) =>
        new Promise((resolve) => (signal = context.signal).addEventListener("abort", resolve)),
    };
    const plant = await plantWith({ commands, children: [{ id: "m", machine }] });
    const handle = machineAt<typeof machine>(plant, "plant.m");
    expect((await handle.until("hanging")).context).toEqual({ price: 2 });
    await eventually(() => expect(signal?.aborted).toBe(false));
    await handle.send({ type: "leave" });
    await eventually(() => expect(signal?.aborted).toBe(true));
  });

  it("reports the node's states", async () => {
    const heard: string[] = [];
    const machine = setup({ types: {} as { events: NodeStateEvent }, actors: { nodeState } }).createMachine({
      invoke: { src: "nodeState" },
      on: {
        "node.state": { actions: ({ event, system }) => void heard.push(`${nodeOf(system).path} ${event.state}`) },
      },
    });
    const plant = await plantWith({ machine, backoff: { baseMs: 1 } });
    plant.fail("a test");
    await eventually(() => expect(heard.length).toBeGreaterThan(3));
    expect([heard[0], heard[1], heard.at(-1)]).toEqual(["plant SYNCHRONIZED", "plant FAILED", "plant SYNCHRONIZED"]);
  });
});

describe("timers", () => {
  it("wait 30 days on the node's clock, and end with the node", async () => {
    const clock = new SimulatedClock();
    const fired: number[] = [];
    const machine = createMachine({
      initial: "waiting",
      states: {
        waiting: {
          after: { [30 * DAY_MS]: { target: "waiting", reenter: true, actions: () => void fired.push(clock.now()) } },
        },
      },
    });
    const slow = { heartbeat: { minMs: DAY_MS, maxMs: DAY_MS }, failureDetector: { deadMs: 3 * DAY_MS } };
    const plant = createNode({ path: "plant", transport: memoryTransport({ clock }), clock, machine, ...slow });
    await plant.start();
    await clock.advance(30 * DAY_MS - 1_000);
    expect(fired).toEqual([]);
    await clock.advance(2_000);
    expect(fired).toHaveLength(1);
    void plant.stop();
    await clock.advance(60 * DAY_MS);
    expect(fired).toHaveLength(1);
  });
});

describe("bad input", () => {
  it.each([[{ type: "xstate.done.actor.0" }], [{ type: "*" }], ["start"], [null], [{ type: 1 }]])(
    "rejects the event %j at the caller and at the node",
    async (event) => {
      const { plant, handle } = await pumpAt();
      await expect(handle.send(event as never)).rejects.toMatchObject({ code: "MACHINE_EVENT_INVALID" });
      const direct = plant.call("plant.pump", "ft-machine@1.send", event);
      await expect(direct).rejects.toMatchObject({ handlerCode: "MACHINE_EVENT_INVALID" });
      expect(await handle.get()).toMatchObject({ value: "idle", status: "active" });
    },
  );

  it("rejects an event that fails its schema", async () => {
    const validate = (value: unknown) =>
      (value as { rpm: number }).rpm > 0 ? { value } : { issues: [{ message: "must be positive", path: ["rpm"] }] };
    const { handle } = await pumpAt({
      machineOptions: { events: { "~standard": { version: 1, vendor: "test", validate } } },
    });
    await expect(handle.send({ type: "start", rpm: -1 })).rejects.toThrow("plant.pump: rpm: must be positive");
    expect((await handle.send({ type: "start", rpm: 1 })).context).toEqual({ rpm: 1 });
  });

  it("names the part of a context that cannot be sent, and keeps the machine running", async () => {
    const machine = createMachine({
      context: ({ spawn }) => ({
        seen: new Map(),
        helper: spawn(
          fromCallback(() => {}),
          { id: "helper" },
        ),
      }),
    });
    const publicContext = ({ helper }: { helper: unknown }) => ({ helper });
    const large = createMachine({ context: { text: "x".repeat(2_000_000) } });
    const plant = await plantWith({
      children: [
        { id: "all", machine },
        { id: "some", machine, machineOptions: { publicContext } },
        { id: "large", machine: large },
      ],
    });
    const error = { code: "MACHINE_VIEW_NOT_SENDABLE", message: expect.stringMatching(/plant\.all.*context\.seen/) };
    await expect(machineAt(plant, "plant.all").get()).rejects.toMatchObject(error);
    await expect(machineAt(plant, "plant.all").send({ type: "any" })).rejects.toThrow("the event was processed");
    await expect(machineAt(plant, "plant.large").get()).rejects.toMatchObject({ code: error.code });
    expect((await machineAt(plant, "plant.some").get()).context).toEqual({ helper: { id: "helper" } });
    expect(plant.whichChildren().map(({ generation }) => generation)).toEqual([1, 1, 1]);
  });

  it("waits until a function accepts a view, and rejects if the machine ends first", async () => {
    const { handle } = await pumpAt();
    const fast = handle.until(({ context }) => context.rpm > 100);
    const never = handle.until(() => false).catch((error: unknown) => error);
    await handle.send({ type: "start", rpm: 900 });
    expect((await fast).context.rpm).toBe(900);
    await handle.send({ type: "retire" });
    expect(await never).toMatchObject({ code: "MACHINE_NOT_RUNNING" });
  });

  it.each([
    [
      { children: [{ id: "a", machine: pump, inptu: 1 }] },
      /id, machine, input, machineOptions, children, supervision, restart.*mean input/,
    ],
    [{ supervision: { template: { machine: pump, machineOption: {} } } }, /mean machineOptions/],
    [{ children: [{ id: "a", machin: pump }] }, /mean machine/],
  ])("names the options for machines after an unknown one (%#)", (options, message) => {
    expect(() => createNode({ path: "plant", transport: memoryTransport(), ...(options as Options) })).toThrow(message);
  });

  it("rejects a node without a machine, an unknown node and an unknown state", async () => {
    const { plant, handle } = await pumpAt();
    await expect(machineAt(plant, "plant").get()).rejects.toMatchObject({ code: "MACHINE_NOT_FOUND" });
    await expect(machineAt(plant, "plant").send({ type: "a" })).rejects.toMatchObject({ code: "MACHINE_NOT_FOUND" });
    await expect(machineAt(plant, "plant.pomp").until("idle")).rejects.toMatchObject({ code: "UNKNOWN_CHILD" });
    // @ts-expect-error -- the machine has no such state
    await expect(handle.until({ on: "fast" })).rejects.toMatchObject({ code: "MACHINE_STATE_UNKNOWN" });
    // @ts-expect-error -- the machine has no such event
    expect((await handle.send({ type: "explode" })).value).toBe("idle");
  });

  it.each([
    [{ machine: {} }, "machine"],
    [{ input: 1 }, "machine"],
    [{ machine: pump, machineOptions: { maxIterations: 0 } }, "machineOptions.maxIterations"],
    [{ children: [{ id: "a", machine: fromPromise(async () => {}) }] }, "children[0].machine"],
    [{ children: [{ id: "a", machine: pump, start: () => {} }] }, "children[0].start"],
  ])("rejects wrong options (%#)", (options, option) => {
    const create = () => createNode({ path: "plant", transport: memoryTransport(), ...(options as Options) });
    expect(create).toThrow(expect.objectContaining({ code: "INVALID_OPTION", option }));
  });
});
