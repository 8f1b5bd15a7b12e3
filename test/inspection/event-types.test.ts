/** Events for machines appear under their own types, with the option `inspect` and in recordings. */
import { describe, expect, test } from "vitest";
import { createMachine, type InspectionEvent } from "xstate";
import { machineAt, sendToNode } from "../../src/index.js";
import { Inspection } from "../../src/operations/dashboard/inspector/inspection.js";
import { Observer } from "../../src/operations/observe/observer.js";
import { MACHINE_SEND } from "../../src/tree/protocol/machine-events.js";
import { SEQUENCE, type SequencePage } from "../../src/tree/protocol/sequence.js";
import { World } from "../tree/node/kit.js";
import { machineNode } from "../tree/node/machine-nodes.js";

const lobby = createMachine({
  on: { go: { actions: [sendToNode("door", { type: "unlock" }), sendToNode("door", { type: "open" })] } },
});

interface Arrow {
  readonly type: string;
  readonly callId?: string;
  readonly detail?: string;
}

async function stage({ revealPayloads = false } = {}) {
  const world = new World();
  const arrows: Arrow[] = [];
  const inspect = (event: InspectionEvent): void => {
    if (event.type === "@xstate.event" && ("callId" in event.event || "sender" in event.event))
      arrows.push(event.event);
  };
  const shop = machineNode(world, {
    path: "shop",
    children: [{ id: "door" }],
    machine: lobby,
    inspect,
    revealPayloads,
  });
  await world.up(shop, machineNode(world, { path: "shop.door", machine: createMachine({}), revealPayloads }));
  const recorded = async (): Promise<SequencePage["events"]> => {
    const question = { recording: "", after: 0, heartbeats: false };
    return (await world.settle(shop.call<SequencePage>("shop.door", SEQUENCE, question))).events;
  };
  await recorded();
  const sendRaw = (input: unknown) => world.settle(shop.call("shop.door", MACHINE_SEND, input).catch(() => null));
  return { world, shop, arrows, recorded, sendRaw };
}

describe("the option inspect", () => {
  test("shows the type of an event of machineAt().send, and names the answer after it", async () => {
    const { world, shop, arrows } = await stage();
    await world.settle(machineAt(shop, "shop.door").send({ type: "open", pin: "4711" }));
    expect(arrows.map(({ type }) => type)).toEqual(["open", "COORD_COMPLETE open"]);
    expect(JSON.stringify(arrows)).not.toContain("4711");
  });

  test("shows each one-way event of a post, and no answer", async () => {
    const { world, shop, arrows } = await stage();
    await world.settle(machineAt(shop, "shop").send({ type: "go" }));
    await world.run(100);
    expect(arrows.map(({ type }) => type)).toEqual(["unlock", "open"]);
  });
});

test("Stately's inspector gets the types from the recordings", async () => {
  const { world, shop } = await stage();
  const inspection = new Inspection(shop, { path: "shop", actorsMax: 200, heartbeats: false, payloads: false });
  await world.settle(inspection.round());
  await world.settle(machineAt(shop, "shop.door").send({ type: "knock" }));
  await world.settle(machineAt(shop, "shop").send({ type: "go" }));
  await world.run(100);
  const { events } = await world.settle(inspection.round());
  inspection.close();
  const arrows = events.filter(({ sourceId, sessionId }) => sourceId === "shop" && sessionId === "shop.door");
  expect(arrows.map(({ event }) => (event as Arrow).type)).toEqual(["knock", "unlock", "open"]);
});

test("a recording has an event's type but not its data, which the dashboard withholds even if the node reveals it", async () => {
  for (const revealPayloads of [false, true]) {
    const { world, shop, recorded } = await stage({ revealPayloads });
    await world.settle(machineAt(shop, "shop.door").send({ type: "open", pin: "4711" }));
    const [call] = await recorded();
    expect(call).toMatchObject({ name: MACHINE_SEND, eventTypes: ["open"] });
    expect(call?.payload !== undefined).toBe(revealPayloads);
    const read = await world.settle(new Observer(shop).read("sequence", { path: "shop.door" }, { payloads: true }));
    expect(JSON.stringify(read)).toContain('"eventTypes":["open"]');
    expect(JSON.stringify(read.events.map(({ payload }) => payload))).toBe("[null,null]");
  }
});

test.for([[null], ["open"], [{ type: 7 }], [{ type: { toString: 1 } }], [{ type: "xstate.init" }], [[{ type: "a" }]]])(
  "the input %j, which is no event, appears under the operation's name",
  async ([input]) => {
    const { arrows, recorded, sendRaw } = await stage();
    await sendRaw(input);
    expect(arrows[0]?.type).toBe(`COORD_COMMAND ${MACHINE_SEND}`);
    expect((await recorded()).map(({ eventTypes }) => eventTypes)).toEqual([undefined, undefined]);
  },
);

test("the type in a call is cut and loses its secrets", async () => {
  const { arrows, recorded, sendRaw } = await stage();
  await sendRaw({ type: `https://ada:hunter2@example.com/${"x".repeat(500)}` });
  const shown = "https://***@example.com/".padEnd(100, "x");
  expect(arrows[0]?.type).toBe(shown);
  expect((await recorded())[0]).toMatchObject({ eventTypes: [shown] });
});

test("a call that travels in parts appears under the operation's name", async () => {
  const { arrows, sendRaw } = await stage();
  await sendRaw({ type: "upload", text: "x".repeat(50_000) });
  expect(arrows.map(({ type }) => type)).toEqual([`COORD_COMMAND ${MACHINE_SEND}`, `COORD_COMPLETE ${MACHINE_SEND}`]);
});
