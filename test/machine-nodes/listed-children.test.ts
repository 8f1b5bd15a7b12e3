/** Which child of a changing list gets an event or a call, and when a child starts. */
import { describe, expect, it } from "vitest";
import { type AnyEventObject, assign, createMachine, sendParent } from "xstate";
import { createNode, machineAt, type MachineOptions, nodeChildren, nodeOf } from "../../src/index.js";
import { runtimeOf } from "../../src/node-api/runtime-of.js";
import { listener, puppet, stage } from "./stage.js";

const named = (...ids: string[]) => ids.map((id) => ({ id, args: id }));
const round = (args: string) => [{ id: "a", args }];
const PING = { to: "a", events: [{ type: "ping" }] };

/**
 * `top.hq` lists `context.list`, and `top` and `top.hq.near` can call through it. A listed child answers `name` with its
 * args. It never answers `stall` if it is called `first`, and takes 2 s to start if it is called `slow`.
 */
async function lister(
  machineOptions: MachineOptions = {},
  machine = puppet({ list: [] }),
  strategy: "one_for_one" | "rest_for_one" = "one_for_one",
) {
  const all = stage();
  const { world, logger } = all;
  const lives: string[] = [];
  const { heard, machine: topMachine } = listener();
  const top = all.add("top", { machine: topMachine });
  const hq = world.process("top.hq", (here) => {
    const { clock } = here;
    const start = async ({ path, transport, args }: { path: string; transport: never; args: unknown }) => {
      if (args === "slow") await new Promise<void>((resolve) => clock.setTimeout(resolve, 2_000));
      const note = (what: string) => () => void lives.push(`${what} ${String(args)}`);
      const on = { finish: "off", end: "gone", ping: { actions: note("ping") } };
      const off = { type: "final", entry: sendParent({ type: "over" }) };
      const states = { on: { on }, off, gone: { type: "final" } };
      const own = createMachine({ entry: note("start"), initial: "on", states } as never);
      const stall = (_: unknown, { signal }: { signal: AbortSignal }) =>
        args === "first" ? new Promise((_resolve, reject) => signal.addEventListener("abort", reject)) : args;
      const commands = { name: () => args, stall };
      return createNode({ path, transport, clock, logger, machine: own, commands, shutdownTimeoutMs: 200 });
    };
    return createNode({
      path: "top.hq",
      ...here,
      logger,
      machine,
      machineOptions: { children: ({ context }) => context.list, ...machineOptions },
      supervision: { strategy, template: { restart: "transient", start: start as never } },
    });
  });
  const near = all.add("top.hq.near");
  await world.run(2_000);
  const send = (event: AnyEventObject) => machineAt(hq, "top.hq").send(event);
  /** Takes all steps within one event-loop iteration. */
  const steps = async (inputs: readonly object[], forMs = 3_000): Promise<void> => {
    for (const each of inputs) void send({ type: "step", ...each });
    await world.run(forMs);
  };
  const list = (entries: unknown, forMs?: number) => steps([{ context: { list: entries } }], forMs);
  const outcome = async (promise: Promise<unknown>): Promise<unknown> => {
    const results: unknown[] = [];
    promise.then(
      (value) => results.push(value),
      (error: { code: string }) => results.push(error.code),
    );
    await world.until(() => results.length > 0, { withinMs: 20_000 });
    return results[0];
  };
  /** Lists an entry whose predecessor takes another 180 ms to end. */
  const listBehindBusyChild = async (): Promise<void> => {
    await list(round("first"));
    hq.call("top.hq.a", "stall").catch(() => {});
    await world.run(100);
    await list(round("next"), 20);
  };
  return { ...all, nodes: { top, hq, near }, hq, lives, heard, send, steps, list, listBehindBusyChild, outcome };
}

describe("an event", () => {
  it("reaches the child that a later step replaces", async () => {
    const { lives, list, steps } = await lister();
    await list(round("1"));
    await steps([PING, { context: { list: round("2") }, ...PING }]);
    expect(lives).toEqual(["start 1", "ping 1", "start 2", "ping 2"]);
  });

  it("is dropped and logged if its entry is replaced before it starts", async () => {
    const { lives, steps, logged } = await lister();
    await steps([{ context: { list: round("1") }, ...PING }, { context: { list: round("2") } }]);
    expect(lives).toEqual(["start 2"]);
    expect(logged("machine.dropped")).toMatchObject([{ target: "top.hq.a", type: "ping" }]);
  });

  it("does not reach the successor of a child that it has waited for", async () => {
    const { lives, list, steps, logged } = await lister();
    await steps([{ context: { list: round("slow") }, ...PING }], 100);
    await list(round("2"), 10_000);
    expect(lives).not.toContain("ping 2");
    expect(logged("machine.dropped")).toHaveLength(1);
  });

  it("reaches a child of startChild that has its entry's id, even after the entry has gone", async () => {
    const { hq, lives, list, steps } = await lister();
    void hq.startChild({ id: "a", args: "slow" });
    await steps([{ context: { list: round("1") }, ...PING }], 100);
    await list([]);
    expect(lives).toEqual(["start slow", "ping slow"]);
  });

  it("reaches a later child with its id if its own entry was rejected", async () => {
    const { hq, world, lives, list, steps } = await lister();
    hq.startChild({ id: "a", args: "slow" }).catch(() => {});
    await steps([{ context: { list: round("slow") }, ...PING }], 100);
    void hq.terminateChild("a");
    await world.run(300);
    await list(round("2"), 10_000);
    expect(lives).toEqual(["start 2", "ping 2"]);
  });

  it("is dropped if its target is the bare name of both the root and a child", async () => {
    const { list, steps, logged, lives, heard } = await lister();
    await list(named("top"));
    await steps([{ ...PING, to: "top.hq.top" }]);
    await steps([{ ...PING, to: "top.hq" }]);
    expect(logged("machine.dropped")).toEqual([]);
    await steps([{ ...PING, to: "top" }]);
    expect(logged("machine.dropped")).toMatchObject([{ target: "top" }]);
    expect(heard).toEqual([]);
    expect(lives.filter((line) => line.startsWith("ping"))).toHaveLength(1);
  });
});

describe.each(["hq", "top", "near"] as const)("a call from %s", (from) => {
  it("waits for the first start of a successor", async () => {
    const { nodes, list, outcome } = await lister();
    await list(round("1"));
    await list(round("slow"), 100);
    expect(await outcome(nodes[from].call("top.hq.a", "name"))).toBe("slow");
  });

  it("can be cancelled, and expires, while it waits", async () => {
    const { world, nodes, lives, list, outcome } = await lister();
    await list(round("slow"), 100);
    const handle = machineAt(nodes[from], "top.hq.a");
    const caller = new AbortController();
    handle.send({ type: "ping" }, { signal: caller.signal }).catch(() => {});
    expect(await outcome(handle.send({ type: "ping" }, { timeoutMs: 500 }))).toBe("DEADLINE_EXCEEDED");
    caller.abort();
    await world.run(5_000);
    expect(lives).toEqual(["start slow"]);
  });

  it.each([
    { idempotent: false, expected: "UNKNOWN_CHILD" },
    { idempotent: true, expected: "2" },
  ])(
    "gets $expected if its entry is replaced before it starts (idempotent: $idempotent)",
    async ({ idempotent, expected }) => {
      const { world, nodes, list, listBehindBusyChild, outcome } = await lister();
      await listBehindBusyChild();
      const ended = nodes[from]
        .call("top.hq.a", "name", null, { idempotent })
        .catch((error: { code: string }) => error.code);
      await world.run(20);
      await list(round("2"), 10_000);
      expect(await outcome(ended)).toBe(expected);
    },
  );

  it("does not pass from a finished child to its successor while a deploy holds it", async () => {
    const { world, hq, nodes, list, outcome } = await lister();
    runtimeOf(hq).children.needVacancies().isSuccessor = true;
    await list(round("1"), 100);
    void machineAt(hq, "top.hq.a").send({ type: "end" });
    await world.run(100);
    const ended = nodes[from].call("top.hq.a", "name").catch((error: { code: string }) => error.code);
    await world.run(100);
    await list(round("2"));
    expect(await outcome(ended)).toBe("UNKNOWN_CHILD");
  });

  it("is repeated at the successor of the child that had it in hand, if it is idempotent", async () => {
    const { world, nodes, list, outcome } = await lister();
    await list(round("first"));
    const ended = nodes[from]
      .call("top.hq.a", "stall", null, { idempotent: true })
      .catch((error: { code: string }) => error.code);
    await world.run(100);
    await list(round("2"), 10_000);
    expect(await outcome(ended)).toBe("2");
  });
});

it("does not call a child unknown that its stopping parent still lists", async () => {
  const { world, nodes, hq, listBehindBusyChild, outcome } = await lister();
  await listBehindBusyChild();
  const ended = hq.call("top.hq.a", "name").catch((error: { code: string }) => error.code);
  const relayed = nodes.top.call("top.hq.a", "name").catch((error: Error) => error.message);
  await world.run(20);
  void hq.stop();
  expect(await outcome(ended)).toBe("UNAVAILABLE");
  expect(await outcome(relayed)).toContain("there is no child hq");
});

it("rejects the calls to a child that is starting when its parent stops, also later ones", async () => {
  const { world, hq, list } = await lister();
  const codes: string[] = [];
  const call = (): void => void hq.call("top.hq.a", "name").catch(({ code }: { code: string }) => codes.push(code));
  await list(round("slow"), 100);
  call();
  void hq.stop();
  call();
  await world.run(500);
  expect(codes).toEqual(["UNAVAILABLE", "UNAVAILABLE"]);
});

it("lets a caller reach a child as soon as the step that lists it has been answered", async () => {
  const { hq, send, outcome } = await lister();
  const listed = send({ type: "step", context: { list: round("1") } });
  const both = listed.then(() => Promise.all([hq.call("top.hq.a", "name"), machineAt(hq, "top.hq.a").get()]));
  expect(await outcome(both)).toMatchObject(["1", { value: "on" }]);
});

describe("a removal that the same iteration undoes", () => {
  const entries = round("1");
  const again = [{ context: { list: [] } }, { context: { list: entries }, ...PING }];

  it("restarts no running child", async () => {
    const { lives, list, steps } = await lister();
    await list(entries);
    await steps(again);
    expect(lives).toEqual(["start 1", "ping 1"]);
  });

  it("starts a child again that has finished", async () => {
    const { lives, list, steps } = await lister();
    await list(entries);
    await steps([{ to: "a", events: [{ type: "end" }] }]);
    await steps(again);
    expect(lives).toEqual(["start 1", "start 1", "ping 1"]);
  });

  it("starts only that finished child again whose entry was missing or different", async () => {
    const { lives, list, steps } = await lister();
    const all = named("a", "b", "c", "d", "e");
    await list(all);
    await steps(all.map(({ id }) => ({ to: id, events: [{ type: "end" }] })));
    const lists = [named("a", "c", "d", "e"), all.with(3, { id: "d", args: "other" }), all.toReversed(), all];
    await steps(lists.map((each) => ({ context: { list: each } })));
    expect(lives.slice(all.length)).toEqual(["start b", "start d"]);
  });

  it("starts a child again that is being terminated", async () => {
    const { hq, lives, list, steps } = await lister();
    await list(entries);
    void hq.terminateChild("a");
    await steps(again);
    expect(lives).toEqual(["start 1", "start 1", "ping 1"]);
  });

  it.each([
    ["last event", "over"],
    ["done", "node.child"],
  ])("starts a child again at its %s", async (_name, type) => {
    const relist = ({ system, event }: { system: object; event: AnyEventObject }): void => {
      if (type === "node.child" && event["status"] !== "done") return;
      for (const each of again) void machineAt(nodeOf(system), "top.hq").send({ type: "step", ...each });
    };
    const { config } = puppet({ list: [] });
    const on = { ...config.on, [type]: { actions: relist } };
    const { lives, list, steps } = await lister({}, createMachine({ ...config, invoke: { src: nodeChildren }, on }));
    await list(entries);
    await steps([{ to: "a", events: [{ type: "finish" }] }]);
    expect(lives).toEqual(["start 1", "start 1", "ping 1"]);
  });
});

it("declares a short list in its order, whichever child is sent an event", async () => {
  const { hq, steps } = await lister();
  await steps([{ context: { list: named("b", "a") }, ...PING }]);
  expect(hq.children().map(({ id }) => id)).toEqual(["near", "b", "a"]);
});

it("starts a long list in its order if the strategy depends on that", async () => {
  const { lives, steps } = await lister({}, puppet({ list: [] }), "rest_for_one");
  const ids = [...Array.from({ length: 60 }, (_, index) => `c${index}`), "z"];
  const last = { ...PING, to: "z" };
  await steps([{ context: { list: named(...ids) }, ...last }]);
  expect(lives).toEqual([...ids.map((id) => `start ${id}`), "ping z"]);
});

it("starts a long list in slices, and a called child with the first slice", async () => {
  const { hq, lives, send, outcome, world } = await lister();
  const ids = Array.from({ length: 200 }, (_, index) => `c${index}`);
  const listed = send({ type: "step", context: { list: named(...ids) } });
  expect(await outcome(listed.then(() => hq.call("top.hq.c199", "name")))).toBe("c199");
  await world.run(1_000);
  expect(lives.indexOf("start c199")).toBe(50);
  expect(lives).toHaveLength(200);
});

it.each(["one_for_one", "rest_for_one"] as const)(
  "terminates a child of a long list before its slice has come, under %s",
  async (strategy) => {
    const { hq, list, lives, outcome, world } = await lister({}, puppet({ list: [] }), strategy);
    const ids = Array.from({ length: 200 }, (_, index) => `c${index}`);
    let terminated!: Promise<unknown>;
    const off = hq.on("supervision.decided", () => {
      off();
      terminated = Promise.resolve().then(() => hq.terminateChild("c150"));
    });
    await list(named(...ids));
    expect(await outcome(terminated)).toBeUndefined();
    await world.run(1_000);
    const running = hq.whichChildren().filter(({ state }) => state === "running");
    expect(running.map(({ id }) => id)).toEqual(ids.filter((id) => id !== "c150"));
    expect(lives).toContain("start c199");
  },
);

it("lets a caller read a machine below a listed child that still waits for another child", async () => {
  const { world, logger, add } = stage();
  const top = world.process("top", (here) => {
    const start = ({ path, transport }: { path: string; transport: never }) =>
      createNode({ path, transport, clock: here.clock, logger, children: [{ id: "here" }, { id: "absent" }] });
    const supervision = { template: { start: start as never } };
    const machineOptions = { children: () => [{ id: "room" }] };
    return createNode({ path: "top", ...here, logger, machine: createMachine({}), machineOptions, supervision });
  });
  add("top.room.here", { machine: createMachine({ initial: "seated", states: { seated: {} } }) });
  await world.run(2_000);
  const read = machineAt(top, "top.room.here").get({ timeoutMs: 1_000 });
  const value = read.then((view) => view.value).catch(({ code }) => code);
  await world.run(1_500);
  expect(await value).toBe("seated");
});

it("does not let a caller read a machine below the predecessor of a listed child", async () => {
  const { world, logger } = stage();
  const seat = createMachine({ context: ({ input }) => ({ list: input }) });
  const children = ({ context }: { context: { list: unknown } }) => [{ id: "a", args: context.list }];
  const template = { machine: seat, machineOptions: { children }, supervision: { template: { machine: seat } } };
  const options = { machine: puppet({ list: 1 }), machineOptions: { children }, supervision: { template } };
  const top = world.process("top", (here) => createNode({ path: "top", ...here, logger, ...options } as never));
  await world.run(1_000);
  // The predecessor stays until it has got its last event.
  void machineAt(top, "top").send({ type: "step", ...PING, to: "a.a" });
  const replaced = machineAt(top, "top").send({ type: "step", context: { list: 2 } });
  const read = replaced.then(() => machineAt(top, "top.a.a").get());
  await world.run(3_000);
  expect((await read).context).toEqual({ list: 2 });
});

describe("args that replace a child at each step", () => {
  it("lose no event of a burst if they differ only in a new copy of a function", async () => {
    const children = () => [{ id: "a", args: { on: { weight: () => {} } } }];
    const { lives, steps, logged } = await lister({ children });
    await steps([1, 2, 3].map((count) => ({ context: { count }, ...PING })));
    expect(lives.filter((line) => line.startsWith("ping"))).toHaveLength(3);
    expect(logged("machine.dropped")).toEqual([]);
  });

  it.each([
    ["a value", { round: 1, done: (): void => {} }, { round: 2, done: (): void => {} }],
    ["the code of a function", { done: (): number => 1 }, { done: (): number => 2 }],
  ])("pass no event to a successor that differs in %s", async (_, first, second) => {
    const children = ({ context }: { context: { count?: number } }) =>
      context.count === undefined ? [] : [{ id: "a", args: context.count === 1 ? first : second }];
    const { lives, steps, logged } = await lister({ children });
    await steps([{ context: { count: 1 }, ...PING }, { context: { count: 2 } }]);
    expect(lives.filter((line) => line.startsWith("ping"))).toEqual([]);
    expect(logged("machine.dropped")).toHaveLength(1);
  });

  async function warningsFor(argsOf: (count: number) => unknown, pauseMs = 1_000) {
    const children = ({ context }: { context: { count?: number } }) => [{ id: "a", args: argsOf(context.count ?? 0) }];
    const { steps, logged } = await lister({ children });
    for (let count = 1; count <= 21; count++) await steps([{ context: { count } }], pauseMs);
    return logged("machine.unstableArgs").map((line) => JSON.stringify(line));
  }

  it("draw one warning that names a new function", async () => {
    expect(await warningsFor(() => ({ on: { weight: () => {} } }))).toEqual([
      expect.stringContaining("a new function for args.on.weight"),
    ]);
  });

  it("draw one warning that names the time", async () => {
    const firstMs = Date.now();
    expect(await warningsFor((count) => ({ since: new Date(firstMs + count) }))).toEqual([
      expect.stringContaining("args.since holds the current time"),
    ]);
  });

  it("draw none for a counter, or if the steps are rare", async () => {
    expect(await warningsFor((count) => ({ count }))).toEqual([]);
    expect(await warningsFor(() => () => {}, 7_000)).toEqual([]);
  });
});

const many = (count: number) => Array.from({ length: count }, (_, index) => `c${index}`);

describe("a long list", () => {
  it("becomes children at once, which a call to all reaches", async () => {
    const { hq, list, outcome } = await lister();
    const ids = many(300);
    let answers!: Promise<unknown[]>;
    const off = hq.on("supervision.decided", () => {
      off();
      const paths = hq.children().flatMap(({ id }) => (id === "near" ? [] : [`top.hq.${id}`]));
      answers = Promise.all(paths.map((path) => hq.call(path, "name")));
    });
    await list(named(...ids));
    expect(await outcome(answers)).toEqual(ids);
  });

  it.each([
    ["keeps", 400, named(...many(400))],
    ["empties", 50, []],
  ])("counts as the step before the final one %s it", async (_, count, last) => {
    const { on } = puppet().config;
    const states = { on: { on: { ...on, end: "over" } }, over: { type: "final" } };
    const machine = createMachine({ context: { list: [] }, initial: "on", states } as never);
    const { hq, send, steps, lives } = await lister({}, machine);
    const off = hq.on("supervision.decided", () => {
      off();
      void send({ type: "step", context: { list: last } });
      void send({ type: "end" });
    });
    await steps(
      [{ context: { list: named(...many(400)) } }, ...many(400).map((to) => ({ ...PING, to }))].slice(0, 201),
    );
    expect(lives.filter((life) => life.startsWith("start")).length).toBeLessThanOrEqual(count + 100);
    expect(lives.filter((life) => life.startsWith("ping")).length >= 200).toBe(count === 400);
  });

  it("does not hold up a later startChild under rest_for_one", async () => {
    const { hq, list, lives } = await lister({}, puppet({ list: [] }), "rest_for_one");
    const off = hq.on("supervision.decided", () => {
      off();
      void Promise.resolve().then(() => hq.startChild({ id: "extra", args: "extra" }));
    });
    await list(named(...many(200)));
    expect(lives.indexOf("start extra")).toBe(50);
    expect(lives).toHaveLength(201);
  });

  it("starts a waiting child with the latest copy of a function in its args, and gives it the earlier events", async () => {
    const entries = (at: number) => [...named(...many(400)), { id: "a", args: [{ toString: () => `copy ${at}` }] }];
    const children = ({ context }: { context: { at: number } }) => (context.at === 0 ? [] : entries(context.at));
    const { hq, send, steps, lives } = await lister({ children }, puppet({ at: 0 }), "rest_for_one");
    const off = hq.on("supervision.decided", () => {
      off();
      void send({ type: "step", context: { at: 2 }, ...PING });
    });
    await steps([{ context: { at: 1 }, ...PING }], 10_000);
    expect(lives.filter((life) => life.includes("copy"))).toEqual(["start copy 2", "ping copy 2", "ping copy 2"]);
  });
});

describe("a list that is not known yet", () => {
  it("keeps the children, and is no trouble", async () => {
    const { hq, list, lives } = await lister();
    await list(named("a"));
    await list(null, 5_000);
    expect(hq.whichChildren().map(({ state }) => state)).toEqual(["running"]);
    expect(hq.health.trouble).toBeUndefined();
    expect(lives).toEqual(["start a"]);
  });

  it.each(["hq", "top", "near"] as const)("lets events, reads and idempotent calls from %s wait", async (from) => {
    const { nodes, list, steps, lives, outcome } = await lister();
    await steps([{ context: { list: null }, ...PING }], 100);
    const answer = nodes[from].call("top.hq.a", "name", null, { idempotent: true });
    const view = machineAt(nodes[from], "top.hq.a").get();
    expect(await outcome(nodes[from].call("top.hq.a", "name"))).toBe("UNAVAILABLE");
    await list(null, 1_000);
    await list(named("a"));
    expect(await outcome(answer)).toBe("a");
    expect(await outcome(view)).toMatchObject({ value: "on" });
    expect(lives).toEqual(["start a", "ping a"]);
  });

  it("lets an idempotent call wait for longer than its attempts would last, or be cancelled", async () => {
    const { nodes, list, outcome } = await lister();
    const abort = new AbortController();
    await list(null, 100);
    const answer = nodes.top.call("top.hq.a", "name", null, { idempotent: true, timeoutMs: 120_000 });
    const cancelled = nodes.top.call("top.hq.b", "name", null, { idempotent: true, signal: abort.signal });
    await list(null, 1_000);
    abort.abort();
    expect(await outcome(cancelled)).toBe(DOMException.ABORT_ERR);
    await list(null, 90_000);
    await list(named("a"));
    expect(await outcome(answer)).toBe("a");
  });

  it("keeps the event for a child that an earlier step of the iteration has listed", async () => {
    const { list, steps, lives } = await lister();
    await steps([{ context: { list: named("a") }, ...PING }, { context: { list: null } }]);
    expect(lives).toEqual([]);
    await list(named("a"));
    expect(lives).toEqual(["start a", "ping a"]);
  });
});

describe("a final step", () => {
  it.each([
    ["cancels the unstarted children that it takes off the list", named("c"), ["ping a", "start a", "start c"]],
    ["keeps the list if it gives none", undefined, ["ping a", "start a", "start b", "start c"]],
  ])("%s", async (_, last, expected) => {
    const finish = { target: "over", actions: assign({ list: last }) };
    const states = { on: { on: { finish } }, over: { type: "final" } };
    const machine = createMachine({ ...puppet({ list: named("a") }).config, initial: "on", states } as never);
    const { lives, steps } = await lister({}, machine);
    await steps([
      { context: { list: named("a", "b", "c") }, ...PING },
      { ...PING, to: "b" },
      { ...PING, to: "c" },
      { type: "finish" },
    ]);
    expect(lives.filter((line) => !/ping [bc]/.test(line)).toSorted()).toEqual(expected);
  });
});

describe("a template with start", () => {
  async function finishingJobs(template: object, { isListed = true } = {}) {
    const { world, logger } = stage();
    const starts: string[] = [];
    const job = createMachine({ initial: "on", states: { on: { after: { 4_000: "over" } }, over: { type: "final" } } });
    const start = world.starter((here, { id, path }) => {
      starts.push(id);
      return createNode({ path, ...here, logger, machine: job });
    });
    const options = isListed ? { machine: createMachine({}), machineOptions: { children: () => named("a", "b") } } : {};
    const top = world.process("top", (here) =>
      createNode({ path: "top", ...here, logger, ...options, supervision: { template: { start, ...template } } }),
    );
    await world.run(100);
    if (!isListed) for (const id of ["a", "b"]) void top.startChild({ id });
    await world.run(6_000);
    return starts.toSorted();
  }

  it.each([true, false])("leaves a finished child down (listed: %s)", async (isListed) => {
    expect(await finishingJobs({}, { isListed })).toEqual(["a", "b"]);
  });

  it.each([
    ["transient", ["a", "b"]],
    ["permanent", ["a", "a", "b", "b"]],
  ])("follows restart: %s", async (restart, starts) => {
    expect(await finishingJobs({ restart })).toEqual(starts);
  });
});
