/** Handlers that compute. The tests count event-loop iterations, and measure no time. */
import { AsyncLocalStorage } from "node:async_hooks";
import { expect, onTestFinished, test, vi } from "vitest";
import {
  type AnyActorRef,
  type AnyEventObject,
  assign,
  createMachine,
  fromCallback,
  fromPromise,
  raise,
  sendParent,
} from "xstate";
import { z } from "zod";
import { actorKind, type LiveHandle, liveKind, startApp } from "../../src/app.js";
import { realClock } from "../../src/base/time/real-clock.js";
import { afterYield, mustPause, mustYield } from "../../src/base/time/yielding.js";
import {
  createNode,
  machineAt,
  memoryTransport,
  nodeChildren,
  nodeDocument,
  sendToNode,
  type StartContext,
} from "../../src/index.js";
import { eventually } from "../support/eventually.js";

type Step = { event: AnyEventObject; self: AnyActorRef };

const APP = { name: "shop", storage: "memory", logger: "silent" } as const;
const IDS = ["a", "b", "c", "d", "e", "f"];

/** `compute` blocks for longer than the budget of one iteration. `done` gives the most that ran in one. */
function computations(count = IDS.length) {
  let [ran, together, togetherMax] = [0, 0, 0];
  let resolve: (togetherMax: number) => void;
  const done = new Promise<number>((settle) => (resolve = settle));
  const compute = (): object => {
    if (together++ === 0) setImmediate(() => (together = 0));
    togetherMax = Math.max(togetherMax, together);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 55);
    if (++ran === count) resolve(togetherMax);
    return {};
  };
  return { compute, done };
}

async function callAll(compute: () => object, queueMax: number): Promise<readonly string[]> {
  const started: string[] = [];
  const render = (id: string): object => {
    started.push(id);
    return compute();
  };
  const node = createNode({ path: "shop", transport: memoryTransport(), commands: { render }, queueMax });
  onTestFinished(() => node.stop());
  await node.start();
  await node.until("SYNCHRONIZED");
  await Promise.all(IDS.map((id) => node.call("shop", "render", id)));
  return started;
}

test("calls yield, and keep their order", async () => {
  const { compute, done } = computations();
  expect(await callAll(compute, 100)).toEqual(IDS);
  expect(await done).toBeLessThanOrEqual(2);
});

test("yielding rejects no call because of a short queue", async () => {
  expect(await callAll(computations().compute, 1)).toEqual(IDS);
});

test("tasks yield", async () => {
  const { compute, done } = computations();
  await using app = await startApp({ ...APP, tasks: { compute }, parts: { tasks: { slots: 10 } } });
  await Promise.all(IDS.map(() => app.tasks.create({ type: "compute" })));
  expect(await done).toBeLessThanOrEqual(2);
});

test("steps yield", async () => {
  const { compute, done } = computations();
  await using app = await startApp({ ...APP, workflows: { executors: { compute } } });
  await app.workflows.run(IDS.map((id) => ({ id, type: "compute" })));
  expect(await done).toBeLessThanOrEqual(2);
});

test.each(["cancel", "pause"] as const)("a step that yields does not start after a %s", async (action) => {
  const { compute, done } = computations(1);
  let started = 0;
  const render = (): object => {
    started++;
    return compute();
  };
  await using app = await startApp({ ...APP, workflows: { executors: { render } } });
  const steps = Array.from({ length: 30 }, (_, step) => ({ id: `s${step}`, type: "render" }));
  const id = await app.workflows.start(steps);
  await done;
  await app.workflows[action](id);
  const before = started;
  // This step waits behind those that yield.
  await app.workflows.run([{ id: "render" }]);
  expect([before < steps.length, started]).toEqual([true, before + 1]);
  if (action === "pause") await app.workflows.resume(id);
  const [{ status }] = await Promise.allSettled([app.workflows.result(id)]);
  expect([status, started - 1]).toEqual(action === "pause" ? ["fulfilled", steps.length] : ["rejected", before]);
});

test("no step times out while it yields", async () => {
  const { compute } = computations();
  await using app = await startApp({ ...APP, workflows: { executors: { compute } } });
  const steps = [{ id: "render", type: "compute", timeoutMs: 1_500, retry: { maxAttempts: 1 } }];
  const runs = await Promise.allSettled(Array.from({ length: 32 }, () => app.workflows.run(steps)));
  expect(runs.filter(({ status }) => status === "rejected")).toEqual([]);
});

test.each(["transitions", "actions", "promises"])("the %s of durable actors yield", async (type) => {
  const { compute, done } = computations();
  const machine = createMachine({
    initial: "idle",
    on: { transitions: { actions: assign(compute) }, actions: { actions: compute }, promises: ".busy" },
    states: { idle: {}, busy: { invoke: { src: fromPromise(async () => compute()) } } },
  });
  const kind = actorKind("page", machine);
  await using app = await startApp({ ...APP, actors: [kind] });
  const pages = app.actors.of(kind);
  await Promise.all(IDS.map((id) => pages.create(id)));
  await Promise.all(IDS.map((id) => pages.send(id, { type })));
  expect(await done).toBeLessThanOrEqual(2);
});

test("an idle actor that yields still sees its caller's context, and no other", async () => {
  const { compute } = computations();
  const storage = new AsyncLocalStorage<string>();
  const seen: Record<string, string | undefined> = {};
  const note = assign(({ event }) => {
    seen[event["caller"]] = storage.getStore();
    return compute();
  });
  const kind = actorKind("page", createMachine({ on: { render: { actions: note } } }));
  await using app = await startApp({ ...APP, actors: [kind] });
  const pages = app.actors.of(kind);
  await Promise.all(IDS.map((id) => pages.create(id)));
  const send = (id: string, caller: string) => storage.run(caller, () => pages.send(id, { type: "render", caller }));
  await Promise.all([...IDS.map((id) => send(id, id)), send("f", "later")]);
  expect(IDS.map((id) => seen[id])).toEqual(IDS);
  expect([undefined, "later"]).toContain(seen["later"]);
});

test("a graceful stop runs the transitions and actions that are yielding", async () => {
  const { compute } = computations();
  let acted = 0;
  const machine = createMachine({ on: { render: { actions: [assign(compute), compute, () => acted++] } } });
  const kind = actorKind("page", machine);
  const app = await startApp({ ...APP, actors: [kind] });
  const pages = app.actors.of(kind);
  await Promise.all(IDS.map((id) => pages.create(id)));
  await Promise.all([...IDS.map((id) => pages.send(id, { type: "render" })), app.stop()]);
  expect(acted).toBe(IDS.length);
});

test("a graceful stop waits for the promises that are yielding", async () => {
  const { compute } = computations();
  let saved = 0;
  const machine = createMachine({
    initial: "idle",
    states: {
      idle: { on: { save: { target: "saving", actions: compute } } },
      saving: { invoke: { src: fromPromise(async () => saved++) } },
    },
  });
  const kind = actorKind("page", machine, { finishTimeoutMs: 5_000 });
  const app = await startApp({ ...APP, actors: [kind] });
  const pages = app.actors.of(kind);
  await Promise.all(IDS.map((id) => pages.create(id)));
  await Promise.all(IDS.map((id) => pages.send(id, { type: "save" })));
  await app.stop();
  expect(saved).toBe(IDS.length);
});

test("a graceful stop takes the events of callbacks that are yielding", async () => {
  const { compute } = computations();
  const senders: (() => void)[] = [];
  let acted = 0;
  const machine = createMachine({
    invoke: { src: fromCallback(({ sendBack }) => void senders.push(() => sendBack({ type: "render" }))) },
    on: { render: { actions: [assign(compute), () => acted++] } },
  });
  const [page, cover] = [actorKind("page", machine), actorKind("cover", machine)];
  const app = await startApp({ ...APP, actors: [page, cover] });
  await Promise.all(Array.from({ length: 39 }, (_, id) => app.actors.of(page).create(String(id))));
  // Its shard has no commit to wait for when it closes.
  await app.actors.of(cover).create("front");
  for (const send of senders) send();
  await app.stop();
  expect(acted).toBe(40);
});

async function startedNode(options: object) {
  const node = createNode({ path: "shop", transport: memoryTransport(), logger: "silent", ...options });
  onTestFinished(() => node.stop());
  await node.start();
  return node;
}

test.each([
  ["without", {}],
  ["with", { events: z.looseObject({ type: z.string() }) }],
])("the events of one batch yield and keep their order, %s a schema", async (_, machineOptions) => {
  const { compute, done } = computations();
  const got: string[] = [];
  const page = { actions: [({ event }: Step) => void got.push(event["id"]), compute] };
  const entry = IDS.map((id) => sendToNode("renderer", { type: "page", id }));
  const renderer = { id: "renderer", machine: createMachine({ on: { page } }), machineOptions };
  await startedNode({ machine: createMachine({ entry }), children: [renderer] });
  expect(await done).toBeLessThanOrEqual(2);
  expect(got).toEqual(IDS);
});

test("a batch that yields is not overtaken by the next one", async () => {
  const { compute, done } = computations(13);
  const got: number[] = [];
  let sender: AnyActorRef;
  const page = (number: number) => sendToNode("renderer", { type: "page", number });
  const note = ({ event }: Step): void => {
    got.push(event["number"]);
    if (event["number"] === 7) sender.send({ type: "more" });
  };
  const entry = [({ self }: Step) => void (sender = self), ...Array.from({ length: 12 }, (_, number) => page(number))];
  const renderer = { id: "renderer", machine: createMachine({ on: { page: { actions: [note, compute] } } }) };
  const machine = createMachine({ entry, on: { more: { actions: page(12) } } });
  await startedNode({ machine, children: [renderer] });
  await done;
  expect(got).toEqual(Array.from({ length: 13 }, (_, number) => number));
});

test("the news of children yield", async () => {
  const { compute, done } = computations();
  const machine = createMachine({ invoke: { src: nodeChildren }, on: { "node.child": { actions: compute } } });
  await startedNode({ machine, children: IDS.map((id) => ({ id, machine: createMachine({}) })) });
  expect(await done).toBeLessThanOrEqual(2);
});

test("the timers of machines yield", async () => {
  const { compute, done } = computations();
  const machine = createMachine({ after: { 20: { actions: compute } } });
  await startedNode({ children: IDS.map((id) => ({ id, machine })) });
  expect(await done).toBeLessThanOrEqual(2);
});

test("the documents of children yield", async () => {
  const { compute, done } = computations();
  const machine = createMachine({ invoke: { src: nodeDocument }, on: { "node.document": { actions: compute } } });
  const node = await startedNode({ children: IDS.map((id) => ({ id, machine })) });
  await node.until("SYNCHRONIZED");
  node.synchronize("prices");
  expect(await done).toBeLessThanOrEqual(2);
});

test("a broadcast yields between members, and reaches all of them before the next one", async () => {
  const { compute, done } = computations(2 * IDS.length);
  const got: string[] = [];
  const note = ({ event }: Step): void => void got.push(event["text"]);
  const kind = liveKind("member", createMachine({ on: { say: { actions: [note, compute] } } }));
  await using app = await startApp(APP);
  const members = app.live.of(kind);
  await Promise.all(IDS.map(async (id) => (await members.start(id)).join("lobby")));
  await Promise.all(["one", "two"].map((text) => members.room("lobby").broadcast({ type: "say", text })));
  expect(got).toEqual(["one", "two"].flatMap((text) => IDS.map(() => text)));
  expect(await done).toBeLessThanOrEqual(2);
});

test.each([
  ["without", {}],
  ["with", { events: z.looseObject({ type: z.string() }) }],
])("a batch that outlasts its sender arrives whole, and before its end, %s a schema", async (_, machineOptions) => {
  const { compute, done } = computations(30);
  const got: string[] = [];
  const rows = Array.from({ length: 30 }, () => sendParent({ type: "row" }));
  let noteEnd: () => void;
  const ended = new Promise<void>((resolve) => (noteEnd = resolve));
  const noteRow = (): void => void (got.push("row") === 1 && setImmediate(() => void node.terminateChild("job")));
  const noteNews = ({ event }: Step): void => void (event["status"] === "down" && (got.push("down"), noteEnd()));
  const on = { row: { actions: [noteRow, compute] }, "node.child": { actions: noteNews } };
  const machine = createMachine({ invoke: { src: nodeChildren }, on });
  const children = [{ id: "job", machine: createMachine({ after: { 50: { actions: rows } } }) }];
  const node = await startedNode({ machine, machineOptions, children });
  await Promise.race([done.then(() => ended), ended]);
  expect(got).toEqual([...rows.map(() => "row"), "down"]);
});

test("a stop waits for a batch whose sender has given up", async () => {
  const { compute } = computations();
  let count = 0;
  let noteFirst: () => void;
  const first = new Promise<void>((resolve) => (noteFirst = resolve));
  const ledger = createMachine({ on: { sale: { actions: [() => (count++, noteFirst()), compute] } } });
  const sales = Array.from({ length: 30 }, () => sendToNode("shop.ledger", { type: "sale" }));
  const till = createMachine({ after: { 50: { actions: sales } } });
  const node = await startedNode({
    children: [
      { id: "ledger", machine: ledger },
      { id: "till", machine: till },
    ],
  });
  await first;
  await node.stop();
  expect(count).toBe(30);
});

test("cheap timers do not wait for one slow call each", async () => {
  const { compute } = computations();
  let [calls, fired] = [0, 0];
  const tick = raise({ type: "tick" }, { delay: 1 });
  const on = { arm: { actions: Array.from({ length: 100 }, () => tick) }, tick: { actions: () => void fired++ } };
  const render = (): object => (fired < 100 ? (calls++, compute()) : {});
  const node = await startedNode({ machine: createMachine({ on }), commands: { render } });
  await machineAt(node, "shop").send({ type: "arm" });
  await Promise.all(Array.from({ length: 100 }, () => node.call("shop", "render")));
  expect(calls).toBeLessThan(50);
});

test("an event does not overtake a timer that has yielded", async () => {
  const { compute } = computations();
  let bids = 0;
  const bidOnAll = (): void =>
    void setImmediate(() => lots.forEach((lot) => void lot.send({ type: "bid" }).catch(() => {})));
  const open = {
    on: {
      arm: { actions: raise({ type: "close" }, { delay: 0 }) },
      close: "closed",
      bid: { actions: () => void bids++ },
    },
  };
  const states = { open, closed: { entry: [bidOnAll, compute] } };
  const kind = liveKind("lot", createMachine({ initial: "open", states }));
  await using app = await startApp(APP);
  const lots: LiveHandle[] = await Promise.all(IDS.map((id) => app.live.of(kind).start(id)));
  // Otherwise the timers could fall into two ticks, and the later ones would not have yielded yet.
  const frozen = vi.spyOn(performance, "now").mockReturnValue(performance.now());
  await Promise.all(lots.map((lot) => lot.send({ type: "arm" }))).finally(() => frozen.mockRestore());
  await Promise.all(IDS.map((id) => app.live.of(kind).until(id, "closed")));
  expect(bids).toBe(0);
});

test("neither an event nor a stop overtakes a broadcast that has yielded", async () => {
  const { compute } = computations();
  const got: string[] = [];
  let noteFirst: () => void;
  const first = new Promise<void>((resolve) => (noteFirst = resolve));
  const note = ({ event }: Step): void => (got.push(event["text"]), noteFirst());
  const kind = liveKind("member", createMachine({ on: { say: { actions: [note, compute] } } }));
  const app = await startApp(APP);
  const members = await Promise.all(IDS.map((id) => app.live.of(kind).start(id)));
  await Promise.all(members.map((member) => member.join("lobby")));
  const broadcast = app.live.of(kind).room("lobby").broadcast({ type: "say", text: "all" });
  await first;
  await members.at(-1)?.send({ type: "say", text: "one" });
  await Promise.all([app.stop(), broadcast]);
  expect(got).toEqual(["all", "all", "one", "all", "all", "all", "all"]);
});

/** The first of several slow children has its document. Their machines note it in `got`. */
async function afterSynchronize() {
  const { compute } = computations();
  const got = new Set<string>();
  let noteFirst: () => void;
  const first = new Promise<void>((resolve) => (noteFirst = resolve));
  const childWith = (id: string) => {
    const entry = [() => void got.add(id), () => noteFirst(), compute];
    const states = { waiting: { on: { "node.document": "told" } }, told: { entry } };
    const machine = createMachine({ invoke: { src: nodeDocument }, initial: "waiting", states });
    const commands = { hasDocument: () => got.has(id) };
    const start = ({ path, transport }: StartContext) =>
      createNode({ path, transport, machine, commands, logger: "silent" });
    return { id, start };
  };
  const node = await startedNode({ children: IDS.map(childWith) });
  await node.until("SYNCHRONIZED");
  node.synchronize("prices");
  await first;
  return { node, got };
}

test("a read does not overtake a document that has yielded", async () => {
  const { node } = await afterSynchronize();
  expect((await machineAt(node, "shop.f").get()).value).toBe("told");
});

test("a call does not overtake a document that has yielded", async () => {
  const { node } = await afterSynchronize();
  expect(await node.call("shop.f", "hasDocument")).toBe(true);
});

test("a child reports a document's version only once its machine has the document", async () => {
  const { node, got } = await afterSynchronize();
  const reporters = () => IDS.filter((id) => node.child(id)?.status?.syncVersion === 1);
  while (reporters().length < IDS.length) {
    await new Promise(setImmediate);
    expect(reporters().filter((id) => !got.has(id))).toEqual([]);
  }
});

/** Makes machines' events yield until the test ends. */
function holdEvents(): void {
  const { compute } = computations();
  let isHeld = true;
  onTestFinished(() => void (isHeld = false));
  while (!mustYield(realClock)) compute();
  for (let count = 0; count < 1_000; count++) afterYield("event", () => isHeld && compute());
}

test("a child whose document has yielded reports no version of its former parent", async () => {
  const here = { transport: memoryTransport(), logger: "silent" } as const;
  const parentOptions = { ...here, path: "shop", children: [{ id: "a" }] };
  await using child = createNode({
    ...here,
    path: "shop.a",
    machine: createMachine({ invoke: { src: nodeDocument } }),
  });
  await using former = createNode(parentOptions);
  await Promise.all([former.start(), child.start()]);
  former.synchronize("prices");
  await eventually(() => expect(former.child("a")?.status?.syncVersion).toBe(1));

  holdEvents();
  former.synchronize("new prices");
  await eventually(() => expect(child.synced?.document).toBe("new prices"));
  await former.stop();
  await using parent = createNode(parentOptions);
  await parent.start();
  await parent.until("SYNCHRONIZED");
  expect(parent.child("a")?.status?.syncVersion).toBe(0);
});

/** A broadcast has reached the first of several slow members. */
async function duringBroadcast() {
  const { compute } = computations();
  let noteFirst: () => void;
  const first = new Promise<void>((resolve) => (noteFirst = resolve));
  const told = vi.fn<() => void>(() => noteFirst());
  const states = { waiting: { on: { say: "told" } }, told: { entry: [() => told(), compute] } };
  const kind = liveKind("member", createMachine({ initial: "waiting", states }));
  const app = await startApp(APP);
  onTestFinished(() => app.stop());
  const members = app.live.of(kind);
  const handles = await Promise.all(IDS.map((id) => members.start(id)));
  await Promise.all(handles.map((handle) => handle.join("lobby")));
  const changes = members.room("lobby").watch();
  await changes.next();
  void members.room("lobby").broadcast({ type: "say" });
  await first;
  return { members, handles, changes, told };
}

test("a read does not overtake a broadcast that has yielded", async () => {
  const { members } = await duringBroadcast();
  expect((await members.get("f"))?.value).toBe("told");
});

test("a count does not overtake a broadcast that has yielded", async () => {
  const { members } = await duringBroadcast();
  expect((await members.count()).byState).toEqual({ told: IDS.length });
});

test("a member's end does not overtake a broadcast that has yielded", async () => {
  const { handles, changes, told } = await duringBroadcast();
  const change = changes.next();
  await handles[0]?.stop();
  expect((await change).value).toMatchObject({ left: [{ id: "a" }] });
  expect(told).toHaveBeenCalledTimes(IDS.length);
});

test("time that fake timers skip makes no handler yield", async () => {
  await new Promise(setImmediate);
  // A busy machine must not spend the budget either.
  vi.spyOn(process, "uptime").mockReturnValue(process.uptime());
  expect(mustPause(realClock)).toBe(false);
  vi.spyOn(performance, "now").mockReturnValue(performance.now() + 60_000);
  const hasYielded = mustPause(realClock);
  vi.restoreAllMocks();
  expect(hasYielded).toBe(false);
});
