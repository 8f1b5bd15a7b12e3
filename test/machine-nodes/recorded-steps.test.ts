/** What a reader gets of a machine's senders, its ignored events and its inner machines. */
import { describe, expect, test } from "vitest";
import {
  type AnyEventObject,
  type AnyStateMachine,
  assign,
  createMachine,
  forwardTo,
  sendParent,
  sendTo,
  spawnChild,
  stopChild,
} from "xstate";
import { machineAt, type Node, pool, sendToNode } from "../../src/index.js";
import { INNER_KEPT_MS } from "../../src/machine-nodes/views/inner-machines.js";
import { MACHINE_DETAIL, type MachineDetail } from "../../src/machine-nodes/views/operations.js";
import { INNER_MACHINES_MAX, INNER_STEPS_MAX } from "../../src/statechart/steps/inner-recorder.js";
import type { StepRecord } from "../../src/statechart/steps/step-record.js";
import { Fleet } from "../app/singletons/singleton-fleet.js";
import { World } from "../tree/node/kit.js";

function fail(): never {
  throw new Error("snapped");
}

function nodeWith(world: World, path: string, machine: AnyStateMachine, options: object = {}): Node {
  const all = { path, logger: "silent", machine, ...options } as const;
  return world.node(all);
}

async function started(machine: AnyStateMachine, options: object = {}) {
  const world = new World();
  const shop = nodeWith(world, "shop", machine, options);
  await world.up(shop);
  return { world, shop, ...toolsOf(world, shop) };
}

function toolsOf(world: World, caller: Node) {
  const send = (type: string, fields = {}, path = "shop") =>
    world.settle(machineAt(caller, path).send({ type, ...fields }));
  const read = async (question = {}, path = "shop") =>
    (await world.settle(caller.call(path, MACHINE_DETAIL, { boot: "", after: 0, ...question }))) as MachineDetail;
  /** Asks for what has happened in the inner machines since an earlier answer. */
  const readInner = (last?: MachineDetail) => {
    const innerAfter = Object.fromEntries((last?.inner ?? []).map(({ run, current }) => [run, current.number]));
    return read({ inner: true, boot: last?.boot ?? "", innerAfter });
  };
  return { send, read, readInner };
}

function textOf({ type, innerSource, status, isHandled, refusedBy }: StepRecord): string {
  const from = innerSource === undefined ? "" : ` from "${innerSource}"`;
  return `${type}${from}: ${isHandled === false ? `ignored ${refusedBy?.join() ?? ""}`.trim() : status}`;
}

const stepsOf = ({ inner = [] }: MachineDetail) => inner.map(({ id, steps }) => [id, ...steps.map(textOf)]);

describe("a sender", () => {
  test("is the machine that used sendParent or sendToNode, also in a pool or another process", async () => {
    const teller = createMachine({
      on: { tell: { actions: [sendParent({ type: "up" }), sendToNode("shop", { type: "across" })] } },
    });
    const world = new World();
    const shop = nodeWith(world, "shop", createMachine({}), { children: [{ id: "far" }, pool("pool")] });
    const far = nodeWith(world, "shop.far", teller);
    await world.up(shop, far, nodeWith(world, "shop.pool.1", teller));
    const { send, read } = toolsOf(world, far);
    for (const path of ["shop.far", "shop.pool"]) await send("tell", {}, path).then(() => world.run(100));
    await send("plain");
    const sendersOf = ({ steps }: MachineDetail) =>
      steps.slice(1).map(({ type, source, isFromMachine = false }) => `${type} ${source} ${isFromMachine}`);
    expect(sendersOf(await read()).toSorted()).toEqual([
      "across shop.far true",
      "across shop.pool.1 true",
      "plain shop.far false",
      "up shop.far true",
      "up shop.pool.1 true",
    ]);
    expect(sendersOf(await read({}, "shop.pool.1"))).toEqual(["tell shop.far false"]);
  });

  test("is a singleton's real path, and stays known through a singleton's alias", async () => {
    const teller = (to: string) => createMachine({ after: { 5_000: { actions: sendToNode(to, { type: "note" }) } } });
    const children = [
      { id: "feed", singleton: true, machine: teller("shop.sink") },
      { id: "sink", singleton: true, machine: createMachine({}) },
      { id: "desk", machine: teller("shop.sink") },
    ];
    const fleet = new Fleet();
    const replicas = [await fleet.start(children), await fleet.start(children)];
    await fleet.world.run(10_000);
    const [first, second] = replicas.map(({ node }) => node) as [Node, Node];
    const detail = await fleet.settle(first.call(`${first.path}.sink`, MACHINE_DETAIL, { boot: "", after: 0 }));
    const senders = detail?.steps.filter(({ isFromMachine }) => isFromMachine).map(({ source }) => source);
    expect(new Set(senders)).toEqual(new Set([`${first.path}.feed`, `${first.path}.desk`, `${second.path}.desk`]));
  });
});

describe("an ignored event", () => {
  test("names its guard without running it again, and outlasts routine events", async () => {
    let checks = 0;
    const on = { ship: { guard: "paid", actions: () => {} }, ping: { actions: () => {} } };
    const machine = createMachine({ on }, { guards: { paid: () => ++checks < 0 } });
    const { send, read } = await started(machine, { revealPayloads: true, machineOptions: { historyMax: 4 } });
    await send("ship", { card: 1 });
    expect((await read()).steps.map(textOf)).toEqual(["xstate.init: active", "ship: ignored paid"]);
    expect(await read()).not.toHaveProperty("earlierIgnored");
    for (let count = 0; count < 10; count++) await send("ping").then(() => send("noise"));
    const { earlierIgnored = [] } = await read();
    expect(earlierIgnored.map(textOf)).toEqual(["ship: ignored paid"]);
    expect(earlierIgnored[0]).toMatchObject({ number: 2, source: "shop" });
    expect(checks).toBe(1);
  });

  test("is none that an always has acted on", async () => {
    const always = { guard: ({ event }: { event: { type: string } }) => event.type === "go", target: "b" };
    const { send, read } = await started(createMachine({ initial: "a", states: { a: { always }, b: {} } }));
    await send("go");
    expect((await read()).steps.map(textOf)).toEqual(["xstate.init: active", "go: active"]);
  });
});

describe("inner machines", () => {
  const valve = createMachine({ id: "valve" });
  const pump = createMachine(
    {
      id: "pump",
      context: { note: "" },
      invoke: { id: "valve", src: valve },
      on: {
        note: { actions: assign({ note: ({ event }) => event["note"] }) },
        ask: { actions: sendParent({ type: "answer" }) },
        flush: { guard: "primed", actions: () => {} },
        jam: { actions: fail },
      },
    },
    { guards: { primed: () => false } },
  );
  const toPump = { actions: forwardTo("pump") };
  const plant = createMachine({
    invoke: { id: "pump", src: pump },
    on: {
      ...Object.fromEntries(["note", "ask", "flush", "jam"].map((type) => [type, toPump])),
      answer: { actions: () => {} },
      add: { actions: spawnChild(valve, { id: ({ event }) => (event as AnyEventObject)["id"] }) },
      drop: { actions: stopChild(({ event }) => (event as AnyEventObject)["id"]) },
      burst: { actions: Array.from({ length: 2 * INNER_STEPS_MAX }, () => sendTo("pump", { type: "note" })) },
    },
  });

  test("are recorded from the first question, with their senders and ignored events", async () => {
    const { send, read, readInner } = await started(plant);
    await send("note");
    expect(await read()).not.toHaveProperty("inner");
    const first = await readInner();
    expect(stepsOf(first)).toEqual([
      ["pump", ": active"],
      ["pump/valve", ": active"],
    ]);
    for (const type of ["ask", "flush", "add", "drop"]) await send(type, { id: "tap" });
    const second = await readInner(first);
    expect(stepsOf(second)).toEqual([
      ["pump", 'ask from "": active', 'flush from "": ignored primed'],
      ["pump/valve"],
      ["tap", 'xstate.init from "": active', "xstate.stop: stopped"],
    ]);
    expect(second.inner?.map(({ chart }) => chart?.id)).toEqual([undefined, undefined, "valve"]);
    expect(second.steps.map(textOf)).toContain('answer from "pump": active');
  });

  test("show a crash, and go on in the machine's next run", async () => {
    const { world, send, readInner } = await started(plant);
    const first = await readInner();
    await send("jam").catch(() => {});
    await world.run(5_000);
    const second = await readInner(first);
    expect(stepsOf(second)).toEqual([
      ["pump", 'jam from "": error'],
      ["pump/valve", "xstate.stop: stopped"],
      ["pump", 'xstate.init from "": active'],
      ["pump/valve", 'xstate.init from "pump": active'],
    ]);
    expect(second.inner?.[0]?.current.error).toBe("snapped");
  });

  test("are no longer recorded once nobody asks", async () => {
    const { world, send, readInner } = await started(plant);
    const first = await readInner();
    await world.run(INNER_KEPT_MS + 1);
    await send("note");
    const second = await readInner(first);
    expect(stepsOf(second)).toEqual(stepsOf(first));
    expect(second.inner?.[0]?.run).not.toBe(first.inner?.[0]?.run);
  });

  test("are bounded, and what is left out can be counted", async () => {
    const { send, readInner } = await started(plant);
    const first = await readInner();
    await send("burst");
    for (let id = 0; id < INNER_MACHINES_MAX; id++) await send("add", { id: `tap${id}` });
    const { inner = [], innerOmitted } = await readInner(first);
    expect([inner.length, innerOmitted]).toEqual([INNER_MACHINES_MAX, 2]);
    expect([inner[0]?.steps.length, inner[0]?.steps[0]?.number]).toEqual([INNER_STEPS_MAX, INNER_STEPS_MAX + 2]);
  });

  test.for([
    [{}, false],
    [{ revealPayloads: true }, true],
    [{ revealPayloads: true, machineOptions: { publicContext: () => ({}) } }, false],
  ] as const)("reveal payloads with %o: %s", async ([options, isRevealed]) => {
    const { send, readInner } = await started(plant, options);
    const first = await readInner();
    await send("note", { note: "hunter2" });
    const [step] = (await readInner(first)).inner?.[0]?.steps ?? [];
    const payload = isRevealed ? { note: "hunter2" } : undefined;
    expect([step?.type, step?.data, step?.context]).toEqual(["note", payload, payload]);
  });
});
