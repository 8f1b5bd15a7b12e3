/** Events that a machine node rejects, and loops that it ends. */
/* oxlint-disable typescript/no-unnecessary-type-assertion -- XState infers a machine's types from `{} as` */
import { afterEach, describe, expect, it } from "vitest";
import {
  type AnyActorRef,
  type AnyActorLogic,
  type AnyStateMachine,
  assign,
  createActor,
  createMachine,
  fromCallback,
  fromTransition,
  raise,
  sendParent,
  sendTo,
  spawnChild,
} from "xstate";
import {
  createNode,
  machineAt,
  type MachineOptions,
  type MachineView,
  memoryTransport,
  type Node,
  nodeOf,
} from "../../src/index.js";
import { eventually } from "../support/eventually.js";
import { PATIENCE_MS } from "../support/patience.js";

const started: Node[] = [];

afterEach(async () => {
  for (const node of started.splice(0)) await node.stop();
});

async function run(machine: AnyStateMachine, machineOptions: MachineOptions = {}) {
  const failures: object[] = [];
  const onFailure = (failure: object): undefined => void failures.push(failure);
  const children = [{ id: "m", machine, machineOptions, onFailure }];
  const supervision = { backoff: { baseMs: 1 } };
  const plant = createNode({ path: "plant", transport: memoryTransport(), children, supervision });
  started.push(plant);
  await plant.start();
  await plant.until("SYNCHRONIZED");
  return { handle: machineAt(plant, "plant.m"), failures };
}

const spinning = { initial: "a", states: { a: { always: "b" }, b: { always: "a" } } };

/** Leaving `idle` has every effect of XState's own actions. The state `next` decides whether the step is accepted. */
function busyMachine(effects: string[], next: object): AnyStateMachine {
  const note = (effect: string) => (): void => void effects.push(effect);
  const listener = (name: string) =>
    fromCallback(({ receive }) => {
      effects.push(`start ${name}`);
      receive(({ type }) => void effects.push(`${name} got ${type}`));
      return note(`stop ${name}`);
    });
  const tell = ({ system }: { system: AnyActorRef["system"] }): void =>
    (system.get("line") as AnyActorRef).send({ type: "call" });
  const leave = [
    sendTo("steady", { type: "message" }),
    raise({ type: "late" }, { delay: 1 }),
    spawnChild(listener("spawned"), { systemId: "spawned" }),
    assign({ count: 1, helper: ({ spawn }) => spawn(listener("helper"), { id: "helper" }) }),
  ];
  return createMachine({
    context: { count: 0 },
    invoke: { id: "steady", src: listener("steady") },
    initial: "idle",
    on: { tell: { actions: tell }, late: { actions: note("late") } },
    states: {
      idle: {
        invoke: { src: listener("old"), systemId: "line" },
        on: { go: { target: "next", actions: leave }, fine: { target: "fine", actions: [...leave, note("action")] } },
      },
      next: { invoke: { src: listener("new"), systemId: "line" }, ...next },
      fine: {
        invoke: { src: listener("new"), systemId: "line" },
        initial: "inner",
        states: { inner: { entry: [note("entry"), tell] } },
      },
    },
  } as never);
}

describe("a rejected event", () => {
  it.each([
    ["an always loop", spinning, "ACTOR_ENDLESS_LOOP", /plant\.m: the event go .* 10000 microsteps/],
    [
      "a raise loop",
      { entry: raise({ type: "again" }), on: { again: { actions: raise({ type: "again" }) } } },
      "ACTOR_ENDLESS_LOOP",
      /microsteps/,
    ],
    ["a loop in a new child", { entry: spawnChild(createMachine(spinning)) }, "ACTOR_ENDLESS_LOOP", /microsteps/],
    ["a Map", { entry: assign({ seen: () => new Map() }) }, "ACTOR_NOT_STORABLE", /plant\.m.*context\.seen/],
    ["a large context", { entry: assign({ text: () => "x".repeat(2_000_000) }) }, "ACTOR_TOO_LARGE", /publicContext/],
  ])("changes nothing if it leads to %s", async (_, next, code, message) => {
    const [effects, expected] = [[] as string[], [] as string[]];
    const { handle, failures } = await run(busyMachine(effects, next));
    const before = await handle.get();
    const error = { name: "MachineError", code, path: "plant.m", message: expect.stringMatching(message) };
    await expect(handle.send({ type: "go" })).rejects.toMatchObject(error);
    await expect(handle.send({ type: "go" })).rejects.toMatchObject(error);
    expect(await handle.get()).toEqual(before);
    expect(effects).toEqual(["start steady", "start old"]);

    // From here on the machine behaves like one in plain XState that never saw the event.
    const plain = createActor(busyMachine(expected, next)).start();
    for (const type of ["tell", "fine"]) {
      plain.send({ type });
      await handle.send({ type });
    }
    await eventually(() => expect([effects.at(-1), expected.at(-1)]).toEqual(["late", "late"]));
    expect(effects).toEqual(expected);
    expect(failures).toEqual([]);
    plain.stop();
  });

  it("does not end the machine if its output cannot be sent", async () => {
    const states = { a: { on: { end: "b" } }, b: { type: "final" } } as const;
    const { handle } = await run(createMachine({ initial: "a", states, output: () => new Set() }));
    await expect(handle.send({ type: "end" })).rejects.toMatchObject({ code: "ACTOR_NOT_STORABLE" });
    expect(await handle.get()).toMatchObject({ value: "a", status: "active" });
  });

  it("is judged by the machine's own maxIterations", async () => {
    const always = { guard: ({ context }: { context: { left: number } }) => context.left > 0 };
    const machine = createMachine({
      types: {} as { context: { left: number }; events: { type: "count"; left: number } },
      options: { maxIterations: 20 },
      context: { left: 0 },
      on: { count: { actions: assign({ left: ({ event }) => event.left }) } },
      always: { ...always, actions: assign({ left: ({ context }) => context.left - 1 }) },
    });
    const { handle } = await run(machine, { maxIterations: 5 });
    expect((await handle.send({ type: "count", left: 19 })).context).toEqual({ left: 0 });
    await expect(handle.send({ type: "count", left: 20 })).rejects.toMatchObject({ code: "ACTOR_ENDLESS_LOOP" });
  });

  it("names a cycle in a densely linked context at once", async () => {
    const peers = Array.from({ length: 20 }, () => ({ peers: [] as object[] }));
    for (const peer of peers) peer.peers.push(...peers);
    const { handle } = await run(createMachine({ context: {}, on: { link: { actions: assign({ peers }) } } }));
    await expect(handle.send({ type: "link" })).rejects.toMatchObject({ code: "ACTOR_NOT_STORABLE" });
  });
});

describe("an accepted event", () => {
  /** Its guard reads what its action has changed. */
  function draining(queue: Set<number>, context: object): AnyStateMachine {
    return createMachine({
      context,
      initial: "idle",
      states: {
        idle: { on: { drain: "draining" } },
        draining: {
          entry: () => void queue.delete(queue.size),
          always: [{ guard: () => queue.size > 0, target: "again" }, "empty"],
        },
        again: { always: "draining" },
        empty: {},
      },
    });
  }

  it("runs actions between guards, as XState does", async () => {
    const { handle } = await run(draining(new Set([1, 2, 3]), {}));
    expect((await handle.send({ type: "drain" })).value).toBe("empty");
  });

  it("runs an action before the assign that reads its result", async () => {
    let stock = 5;
    const actions = [() => void stock--, assign({ left: () => stock })];
    const { handle } = await run(createMachine({ context: { left: 5 }, on: { sell: { actions } } } as never));
    expect((await handle.send({ type: "sell" })).context).toEqual({ left: 4 });
  });

  it("stays if its view cannot be sent after an action has run, and the error says so", async () => {
    const keep = { actions: [() => {}, assign({ seen: () => new Map() })], target: "b" };
    const states = { a: { on: { keep } }, b: { on: { drop: { actions: assign({ seen: null }) } } } };
    const { handle, failures } = await run(createMachine({ context: {}, initial: "a", states } as never));
    const error = { code: "MACHINE_VIEW_NOT_SENDABLE", message: expect.stringContaining("the event was processed") };
    await expect(handle.send({ type: "keep" })).rejects.toMatchObject(error);
    expect([(await handle.send({ type: "drop" })).value, failures]).toEqual(["b", []]);
  });

  it("may put a socket where publicContext does not look, and an error anywhere", async () => {
    const actions = assign({ socket: () => new Map(), error: () => Object.assign(new Error("no"), { code: "NO" }) });
    const publicContext = ({ error }: { error: unknown }): unknown => error;
    const { handle } = await run(createMachine({ context: {}, on: { open: { actions } } }), { publicContext });
    expect((await handle.send({ type: "open" })).context).toEqual({ name: "Error", message: "no", code: "NO" });
  });

  it("is processed by a machine whose view could not be sent before", async () => {
    const states = { a: { on: { go: "b" } }, b: { on: { drop: { actions: assign({ socket: null }) } } } };
    const { handle } = await run(createMachine({ context: { socket: new Map() }, initial: "a", states } as never));
    await expect(handle.send({ type: "go" })).rejects.toMatchObject({ code: "MACHINE_VIEW_NOT_SENDABLE" });
    expect((await handle.send({ type: "drop" })).value).toBe("b");
  });

  it("runs the actions that come before an error of the machine's own, and crashes", async () => {
    const effects: string[] = [];
    const actions = [() => void effects.push("before"), assign(() => JSON.parse("{") as object)];
    const { handle } = await run(createMachine({ context: {}, on: { go: { actions } } }));
    await expect(handle.send({ type: "go" })).rejects.toMatchObject({ code: "MACHINE_CRASHED" });
    expect(effects).toEqual(["before"]);
  });

  it("may come from the machine's own action, through its node", async () => {
    let answer: Promise<unknown> | undefined;
    const ask = ({ system }: { system: object }): void =>
      void (answer = machineAt(nodeOf(system), "plant.m").send({ type: "second" }));
    const states = { a: { on: { first: { target: "b", actions: ask } } }, b: { on: { second: "c" } }, c: {} };
    const { handle } = await run(createMachine({ initial: "a", states }));
    await handle.send({ type: "first" });
    expect(await answer).toMatchObject({ value: "c" });
  });

  it("reaches actor logic that is a frozen instance of a class", async () => {
    class Counter {
      readonly #seen: string[];
      constructor(seen: string[]) {
        this.#seen = seen;
      }
      start(): void {
        this.#seen.push("start");
      }
      getInitialSnapshot(): object {
        return { status: "active" };
      }
      transition(snapshot: object, { type }: { type: string }): object {
        this.#seen.push(type);
        return snapshot;
      }
    }
    const seen: string[] = [];
    const src = Object.freeze(new Counter(seen)) as unknown as AnyActorLogic;
    const on = { go: { actions: sendTo("counter", { type: "count" }) } };
    const { handle } = await run(createMachine({ invoke: { id: "counter", src }, on } as never));
    await handle.send({ type: "go" });
    expect(seen).toEqual(["start", "count"]);
  });
});

describe("an endless loop that has had effects", () => {
  const again = sendTo(({ self }) => self, { type: "go" });
  const toChild = { go: { actions: sendTo("child", { type: "go" }) } };
  const withChild = (src: AnyActorLogic): object => ({ invoke: { id: "child", src }, on: toChild });

  it.each([
    ["sends to itself", { on: { go: { actions: again } } }],
    ["sends to itself twice", { on: { go: { actions: [again, again] } } }],
    ["raises and sends", { on: { go: { actions: raise({ type: "up" }) }, up: { actions: again } } }],
    [
      "sends from an action",
      { on: { go: { actions: ({ self }: { self: AnyActorRef }) => self.send({ type: "go" }) } } },
    ],
    ["trades events with a child", withChild(createMachine({ on: { go: { actions: sendParent({ type: "go" }) } } }))],
    ["trades events with a callback", withChild(fromCallback(({ receive, sendBack }) => receive(sendBack)))],
    [
      "has a reducer that sends to itself",
      withChild(fromTransition((_, event, { self }) => self.send(event), undefined as void)),
    ],
    ["loops after a timer", { on: { go: { actions: again }, wait: { actions: raise({ type: "go" }, { delay: 1 }) } } }],
  ])("crashes a machine that %s", async (name, config) => {
    const { handle, failures } = await run(createMachine(config as never), { maxChainedEvents: 200 });
    const error = { code: "MACHINE_CRASHED", message: expect.stringContaining("more than 200 events") };
    if (name === "loops after a timer") await handle.send({ type: "wait" });
    else await expect(handle.send({ type: "go" })).rejects.toMatchObject(error);
    await eventually(() => expect(failures).toMatchObject([{ code: "ACTOR_ENDLESS_LOOP" }]));
    await handle.until(({ status }: MachineView) => status === "active");
  });

  it("is bounded by default", async () => {
    // The loop blocks the process for a while, so this node has no parent that could miss its heartbeats.
    const machine = createMachine({ on: { go: { actions: again } } } as never);
    await using node = createNode({ path: "solo", transport: memoryTransport(), machine, onFailed: "end" });
    await node.start();
    await node.until("SYNCHRONIZED");
    const sent = machineAt(node, "solo").send({ type: "go" }, { timeoutMs: PATIENCE_MS });
    await expect(sent).rejects.toThrow("more than 100000 events");
  });

  it("crashes a machine that has run an action in that step", async () => {
    const states = { idle: { on: { go: { target: "spinning", actions: () => {} } } }, spinning };
    const { handle, failures } = await run(createMachine({ initial: "idle", states }));
    await expect(handle.send({ type: "go" })).rejects.toMatchObject({ code: "MACHINE_CRASHED" });
    await eventually(() => expect(failures).toMatchObject([{ code: "ACTOR_ENDLESS_LOOP" }]));
  });

  it("is not suspected in a burst of unrelated events", async () => {
    let send: ((event: { type: string }) => void) | undefined;
    const machine = createMachine({
      types: {} as { context: { count: number } },
      context: { count: 0 },
      invoke: { src: fromCallback(({ sendBack }) => void (send = sendBack)) },
      on: { data: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
    });
    const { handle } = await run(machine, { maxChainedEvents: 5 });
    for (let index = 0; index < 50; index++) send?.({ type: "data" });
    expect((await handle.get()).context).toEqual({ count: 50 });
  });
});
