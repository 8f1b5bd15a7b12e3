/** An event between machines that no state handles, or that names a kind which nothing hosts, leaves a trace. */
import { describe, expect, it, vi } from "vitest";
import { type AnyStateMachine, createMachine, sendParent } from "xstate";
import { z } from "zod";
import { actorKind, liveKind, sendToActor } from "../../../src/app.js";
import { createNode, machineAt, sendToNode } from "../../../src/index.js";
import { SimulatedWorld, testApp, testNode } from "../../../src/testing/index.js";
import { judgeUnknownEvent } from "../../../src/statechart/misspelt-events.js";

const handling = (...types: string[]): AnyStateMachine =>
  createMachine({ id: "zone", on: Object.fromEntries(types.map((type) => [type, { actions: () => {} }])) });
const forwarding = (send: (event: never) => unknown): AnyStateMachine =>
  createMachine({
    on: {
      go: { actions: send((({ event }: { event: { sent: string } }) => ({ type: event.sent })) as never) as never },
    },
  });

function recorder(event = "machine.unknownEvent") {
  const lines: string[] = [];
  const at = (level: string) => (fields: object, message: string) => {
    if (Reflect.get(fields, "event") === event) lines.push(`${level}: ${message}`);
  };
  return { lines, logger: { debug() {}, info: at("info"), warn: at("warn"), error: at("error") } };
}

describe("the verdict", () => {
  it.each([
    ["entre", "enter", true],
    ["Enter", "enter", true],
    ["reserv", "reserve", true],
    ["order.cancal", "order.cancel", true],
    ["paused", "pause", false],
    ["quote.v2", "quote.v1", false],
    ["pong", "ping", false],
    ["audit", "enter", false],
  ])("on %s beside %s is a misspelling: %s", (type, known, isMisspelt) => {
    expect(judgeUnknownEvent(handling(known), type)).toEqual({ isMisspelt, hint: expect.stringContaining(known) });
  });

  it("is no misspelling for a machine that reads every event in an always", () => {
    const machine = createMachine({ on: { enter: { actions: () => {} } }, always: { guard: () => false } });
    expect(judgeUnknownEvent(machine, "entre").isMisspelt).toBe(false);
  });
});

describe("a node's machine", () => {
  async function linesAfter(types: readonly string[], zone: object = { machine: handling("enter", "robot.*") }) {
    const { lines, logger } = recorder();
    const world = new SimulatedWorld({ seed: 1 });
    const machine = forwarding((event) => ["a", "b"].map((id) => sendToNode(id, event)));
    const children = ["a", "b"].map((id) => ({ id, ...zone })) as never;
    const floor = world.process("floor", (here) => createNode({ path: "floor", ...here, logger, machine, children }));
    await world.run(1_000);
    const sent = types.map((type) => machineAt(floor, "floor").send({ type: "go", sent: type }));
    const plain = machineAt(floor, "floor.a").send({ type: "enterr" });
    await Promise.all([Promise.allSettled([...sent, plain]), world.run(3_000)]);
    return lines;
  }

  it("logs each unknown type once, with its sender and the nearest known type", async () => {
    expect(await linesAfter(["enter", "robot.left", "entre", "entre", "audit"])).toEqual([
      "warn: floor sent entre to floor.a, which has no transition for it; did you mean enter?",
      "info: floor sent audit to floor.a, which has no transition for it; it handles enter",
    ]);
  });

  it("logs at most 100 other types, which hide no misspelling", async () => {
    const lines = await linesAfter([...Array.from({ length: 300 }, (_, index) => `job-${index}`), "entre"]);
    expect([lines.length, lines.filter((line) => line.startsWith("warn")).length]).toEqual([101, 1]);
  });

  it("leaves the event to its schema", async () => {
    const events = z.object({ type: z.string().transform(() => "enter") });
    expect(await linesAfter(["entre"], { machine: handling("enter"), machineOptions: { events } })).toEqual([]);
  });
});

describe.each(["durable", "live"])("a %s receiver", (kindOfReceiver) => {
  it.each(["durable", "live", "supervised"])(
    "gets one warning for many events of a %s sender",
    async (kindOfSender) => {
      const { lines, logger } = recorder();
      const emit = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
      const name = `zone-${kindOfReceiver}`;
      const zone = kindOfReceiver === "live" ? liveKind(name, handling("enter")) : actorKind(name, handling("enter"));
      const machine = forwarding((event) => sendToActor(zone, "z", event));
      const robot = actorKind("robot", kindOfSender === "durable" ? machine : handling());
      // Another kind with the same machine must not be taken for the sender.
      actorKind("twin", machine);
      const actors = kindOfReceiver === "live" ? [robot] : [robot, zone as typeof robot];
      await using app = await testApp({ name: "floor", logger, actors });
      const go = { type: "go", sent: "entre" };
      for (const id of ["a", "b"]) {
        if (kindOfSender === "durable") await app.actors.of(robot).send(id, go, { create: {} });
        else if (kindOfSender === "live")
          await (await app.live.of(liveKind("cart", machine)).start(id, undefined)).send(go);
        else await machineAt(app.node, (await app.node.startChild({ id, machine })).path).send(go);
      }
      await app.pass(10);
      const from = { durable: "the kind robot", live: "the kind cart", supervised: `${app.node.path}.a` }[kindOfSender];
      const text = `${from} sent entre to the kind ${name}, which has no transition for it; did you mean enter?`;
      expect([lines, app.unknownEvents]).toEqual([[`warn: ${text}`], [text]]);
      expect(JSON.stringify(emit.mock.calls)).toContain("TEST_UNKNOWN_EVENT");
      emit.mockRestore();
    },
  );
});

describe("a misspelt kind", () => {
  const invoice = actorKind("invoice", handling("pay"));
  const machine = createMachine({
    on: {
      slip: { actions: sendToActor("invioce", "a", { type: "pay" }) },
      other: { actions: sendToActor("ledger", "a", { type: "pay" }) },
      pay: { actions: sendToActor(invoice, "a", { type: "pay" }, { create: {} }) },
    },
  });

  it("is named at once, and only once", async () => {
    const { lines, logger } = recorder("live.unknownKind");
    await using app = await testApp({ name: "shop", logger, actors: [invoice] });
    const till = await app.live.of(liveKind("till", machine)).start("t", undefined);
    for (const type of ["slip", "other", "slip"]) await till.send({ type });
    await app.pass(1_000);
    expect(lines).toEqual([expect.stringMatching(/^warn: .* invioce, .*did you mean invoice\?$/)]);
  });

  it("is not the next version of a declared kind", async () => {
    const { lines, logger } = recorder("live.unknownKind");
    await using app = await testApp({ name: "shop", logger, actors: [actorKind("order-v1", handling("pay"))] });
    const sender = createMachine({ entry: sendToActor("order-v2", "a", { type: "pay" }) });
    await app.live.of(liveKind("till", sender)).start("t", undefined);
    await app.pass(1_000);
    expect(lines).toEqual([]);
  });

  it("is logged beside steady deliveries to another kind, without blaming the storage", async () => {
    const { lines, logger } = recorder("live.messagesWaiting");
    await using app = await testApp({ name: "shop", logger, actors: [invoice] });
    const till = await app.live.of(liveKind("till", machine)).start("t", undefined);
    await till.send({ type: "other" });
    for (let second = 0; second < 40; second += 5) {
      await till.send({ type: "pay" });
      await app.pass(5_000);
    }
    expect(lines).toEqual([expect.stringContaining("no node of this tree hosts the kind ledger")]);
  });

  it("is named with the kind that was meant when a durable actor sends to it", async () => {
    const { lines, logger } = recorder("actor.undelivered");
    const till = actorKind("durable-till", machine);
    await using app = await testApp({ name: "shop", logger, actors: [invoice, till] });
    await app.actors.of(till).send("t", { type: "slip" }, { create: {} });
    await app.pass(5_000);
    expect(lines).toEqual([expect.stringContaining("did you mean invoice?")]);
  });
});

it.each([{ settings: {} }, { settings: null }, { settings: {}, machine: {} }])(
  "a kind that is built by hand as %j gets its event",
  async (fields) => {
    const box = actorKind("box", handling("put"));
    const send = sendToActor({ name: "box", ...fields } as typeof box, "b", { type: "put" }, { create: {} });
    await using app = await testApp({ name: "shop", actors: [box] });
    await app.live.of(liveKind("till", createMachine({ entry: send }))).start("t", undefined);
    await app.pass(10);
    expect(await app.actors.of(box).get("b")).not.toBeNull();
  },
);

it("testNode reports an event that is no misspelling, and passes", async () => {
  const type = "audit";
  const children = [{ id: "robot", machine: createMachine({ entry: sendParent({ type }) }) }];
  const create = (here: object) =>
    createNode({ path: "floor", ...here, machine: handling("enter"), children } as never);
  const report = await testNode(create, { subtree: true, maxSteps: 20 });
  expect(report.unknownEvents).toEqual([expect.stringContaining(`floor.robot sent ${type} to floor`)]);
});
