/** The trace, the option `inspect` and recordings show each one-way event once, with its sender and without an answer. */
import { describe, expect, test } from "vitest";
import { type AnyEventObject, createMachine, enqueueActions, type InspectionEvent, spawnChild } from "xstate";
import { liveActors } from "../../src/actors/live/live.js";
import { liveKind } from "../../src/app.js";
import { ask, machineAt, reply, sendToNode } from "../../src/index.js";
import { Inspection } from "../../src/operations/dashboard/inspector/inspection.js";
import { Observer } from "../../src/operations/observe/observer.js";
import { runtimeOf } from "../../src/node-api/runtime-of.js";
import { contentOf } from "../../src/inspection/view/message-content.js";
import { ShownMessages } from "../../src/inspection/view/shown-messages.js";
import { DROPPED, MACHINE_SEND, MISSED } from "../../src/tree/protocol/machine-events.js";
import type { EventMessage, Message } from "../../src/tree/protocol/messages.js";
import { split } from "../../src/tree/protocol/parts.js";
import { encodePayload, UNDEFINED_PAYLOAD } from "../../src/tree/protocol/payloads/payload.js";
import { SEQUENCE, type SequencePage } from "../../src/tree/protocol/sequence.js";
import { World } from "../tree/node/kit.js";

const PIN = "pin-4711";
const OPEN = { type: "open", pin: PIN };

const asking = (type: string) => spawnChild(ask("shop.door") as never, { input: { event: { type } } });

const lobby = createMachine({
  on: {
    inquire: { actions: [asking("code"), asking("weather")] },
    code: { actions: reply(({ event }: { event: AnyEventObject }) => event["replyTo"], PIN) },
    "xstate.error.actor.*": {},
    go: {
      actions: enqueueActions(({ enqueue, event }) => {
        const { events, to } = event as AnyEventObject;
        for (const each of events as AnyEventObject[]) enqueue(sendToNode(to as string, each));
      }),
    },
  },
});

async function stage({ isOneThread = false } = {}) {
  const world = new World();
  const arrows: AnyEventObject[] = [];
  const traced: string[] = [];
  const inspect = (event: InspectionEvent): void => {
    if (event.type === "@xstate.event" && "kind" in event.event) arrows.push(event.event);
  };
  const ignore = (): void => {};
  const trace = ({ event, operation }: { event?: string; operation?: string }, text: string): void => {
    if (event === "message.sent" && operation === MACHINE_SEND) traced.push(text);
  };
  const logger = { level: "trace", trace, debug: ignore, info: ignore, warn: ignore, error: ignore };
  const options = { machine: lobby, inspect, logger, revealPayloads: true };
  const doorProcess = world.process();
  const startDoor = async (process = world.process()) => {
    const node = world.node({ path: "shop.door", process, ...options });
    await world.up(node);
    await world.run(1_000);
    return node;
  };
  const shop = world.node({ path: "shop", ...options });
  await world.up(shop);
  if (isOneThread) await world.settle(shop.startChild({ id: "door", machine: lobby }));
  const door = isOneThread ? shop : await startDoor(doorProcess);
  const recorded = async (path = "shop.door"): Promise<SequencePage["events"]> => {
    const question = { recording: "", after: 0, heartbeats: false };
    const { events } = await world.settle(shop.call<SequencePage>(path, SEQUENCE, question));
    return events.filter(({ kind }) => kind.endsWith(".event"));
  };
  const send = async (events: readonly AnyEventObject[], to = "door", from = shop): Promise<void> => {
    await world.settle(machineAt(from, from.path).send({ type: "go", events, to }));
    await world.run(100);
  };
  await recorded();
  await recorded("shop");
  arrows.length = 0;
  const posts = (): AnyEventObject[] => arrows.filter(({ kind }) => (kind as string).endsWith(".event"));
  return { world, shop, door, doorProcess, startDoor, arrows, posts, traced, recorded, send };
}

describe.each([false, true])("with isOneThread %s", (isOneThread) => {
  test("each event appears with its sender, and no answer", async () => {
    const { arrows, traced, recorded, send } = await stage({ isOneThread });
    await send([{ type: "unlock" }, OPEN]);
    const arrow = { kind: "command.event", sender: "shop", detail: "for shop.door" };
    expect(arrows).toEqual([
      { type: "unlock", ...arrow },
      { type: "open", ...arrow },
    ]);
    expect(traced).toEqual([
      `shop → shop.door: COORD_COMMAND ${MACHINE_SEND} unlock from shop for shop.door`,
      `shop → shop.door: COORD_COMMAND ${MACHINE_SEND} open from shop for shop.door`,
    ]);
    expect(await recorded()).toMatchObject([{ eventTypes: ["unlock", "open"], eventSenders: ["shop", "shop"] }]);
  });

  test("a question appears under its type, and its answer or refusal comes back without data", async () => {
    const { world, shop, arrows, traced, recorded } = await stage({ isOneThread });
    await world.settle(machineAt(shop, "shop").send({ type: "inquire" }));
    await world.run(100);
    const labels = ["(ASK_IGNORED) from shop.door", "(answer) from shop.door", "code from shop", "weather from shop"];
    expect(arrows.map(({ type, sender }) => `${type} from ${sender}`).toSorted()).toEqual(labels);
    expect(traced.join()).toContain(`${MACHINE_SEND} (answer) from shop.door for shop`);
    expect((await recorded()).flatMap(({ eventTypes }) => eventTypes)).toContain("(answer)");
    expect(JSON.stringify([arrows, traced])).not.toMatch(/xstate|ask:|pin-/);
  });

  test("a large event appears under its type", async () => {
    const { posts, traced, recorded, send } = await stage({ isOneThread });
    await send([{ type: "upload", text: "x".repeat(50_000) }]);
    expect(posts()).toMatchObject([{ type: "upload", sender: "shop" }]);
    expect(traced).toEqual([`shop → shop.door: COORD_COMMAND ${MACHINE_SEND} upload from shop for shop.door`]);
    expect(await recorded()).toMatchObject([{ eventTypes: ["upload"] }]);
  });
});

test("an actor's event has that actor as its sender, also in Stately's inspector", async () => {
  const { world, shop, posts, traced } = await stage();
  const inspection = new Inspection(shop, { path: "shop", actorsMax: 200, heartbeats: false, payloads: false });
  await world.settle(inspection.round());
  const phones = liveActors(shop).of(liveKind("phone", lobby));
  const handles = await world.settle(Promise.all(["a", "b"].map((id) => phones.start(id))));
  await world.settle(Promise.all(handles.map((each) => each.send({ type: "go", events: [OPEN], to: "shop.door" }))));
  await world.run(100);
  const { events } = await world.settle(inspection.round());
  inspection.close();
  const hops = events.filter(({ sourceId, sessionId }) => sourceId === "shop" && sessionId === "shop.door");
  expect(hops.map(({ event }) => event)).toMatchObject([{ sender: "phone/a" }, { sender: "phone/b" }]);
  expect(posts().map(({ sender }) => sender as string)).toEqual(["phone/a", "phone/b"]);
  expect(traced[1]).toContain("open from phone/b");
});

test("the dashboard withholds the data of a post even if the node reveals it", async () => {
  const { world, shop, send } = await stage();
  await send([OPEN]);
  const read = await world.settle(new Observer(shop).read("sequence", { path: "shop.door" }, { payloads: true }));
  expect(read.events).toMatchObject([{ eventTypes: ["open"], payload: null }]);
});

test("a type is cut and loses its secrets, and a recording counts the events that it leaves out", async () => {
  const { posts, recorded, send } = await stage();
  const types = ["x".repeat(500), "https://ada:hunter2@example.com", ...Array<string>(298).fill("tick")];
  await send(types.map((type) => ({ type })));
  const shown = ["x".repeat(100), "https://***@example.com", ...types.slice(2)];
  expect(posts().map(({ type }) => type)).toEqual(shown);
  expect((await recorded())[0]).toMatchObject({
    eventTypes: shown.slice(0, 10),
    detail: "for shop.door (and 246 more)",
  });
});

test("a post that its session repeats shows its events once", async () => {
  const { world, doorProcess, posts, traced, recorded, send } = await stage();
  doorProcess.passes = () => false;
  await send([OPEN]);
  await world.run(300);
  doorProcess.passes = () => true;
  await world.run(1_000);
  expect(posts().map(({ type }) => type)).toEqual(["open"]);
  expect(new Set(traced.slice(1))).toEqual(new Set([`shop → shop.door: COORD_COMMAND ${MACHINE_SEND} (again)`]));
  const [first, second] = await recorded();
  expect(first?.eventTypes).toEqual(["open"]);
  expect(second).toMatchObject({ detail: "(again)" });
  expect([second?.eventTypes, second?.payload]).toEqual([undefined, undefined]);
});

test("the first post of a restarted child is no repetition", async () => {
  const { world, door, startDoor, posts, recorded, send } = await stage();
  await send([OPEN], "shop", door);
  await world.end(door);
  await send([OPEN], "shop", await startDoor());
  expect(posts().map(({ type }) => type)).toEqual(["open", "open"]);
  expect((await recorded("shop")).map(({ eventTypes }) => eventTypes)).toEqual([["open"], ["open"]]);
});

test("a notice of dropped events is no event, and has no payload", async () => {
  const { world, posts, recorded, send } = await stage();
  // A new node waits for children that it does not know.
  await world.run(3_000);
  await send([OPEN], "door.nobody");
  const detail = "reports dropped events to shop";
  expect(posts()).toMatchObject([{ type: "open" }, { type: "COORD_STATUS", detail }]);
  const [, notice] = await recorded();
  expect([notice?.detail, notice?.eventTypes, notice?.payload]).toEqual([detail, undefined, undefined]);
});

test("a flood of posts uses the allowance for calls, and hides no other message", async () => {
  const { world, shop, recorded } = await stage();
  const posts = Array.from({ length: 100 }, (_, at) => post({ seq: at + 1, number: at + 1 }));
  const leaving = { kind: "command.line", seq: 101, isRelay: false, isLeaving: true, takenNumber: 0 } as const;
  runtimeOf(shop).core.tap?.carried("shop", "shop.door", [...posts, leaving]);
  expect(await recorded("shop")).toHaveLength(20);
  const { events } = await world.settle(new Observer(shop).read("sequence", { path: "shop" }));
  expect(events.at(-1)).toMatchObject({ kind: "command.line", detail: "takes no more events" });
});

function post(fields: Partial<EventMessage> = {}, event: unknown = OPEN): EventMessage {
  const input = encodePayload([event], "events");
  const way = { kind: "command.event", seq: 1, number: 1, path: "shop.door", from: "shop", waitMs: 1_000 } as const;
  const flags = { restarts: 0, minSyncVersion: 0, meta: null, isForPool: false, isReturned: false };
  return { ...way, ...flags, count: 1, input, senders: UNDEFINED_PAYLOAD, ...fields };
}

const WAITING = { kind: "status.waiting", seq: 1, path: "shop.door", hindrance: 0, reason: PIN } as const;

test.for<[Message, string]>([
  [post({ isReturned: true }), "returns 1 event from shop for shop.door"],
  [post({ meta: { [MISSED]: `shop.a ${PIN}` } }), "returns 1 event to shop.door: no singleton there"],
  [post({ meta: { [DROPPED]: "" } }), "reports dropped events to shop.door"],
  [post({}, { type: "xstate.init" }), "1 event from shop for shop.door"],
  [post({ count: 2 }), "2 events from shop for shop.door"],
  [{ ...WAITING, count: 3 }, "holds 3 events for shop.door (busy)"],
  [{ ...WAITING, count: 0 }, "takes events for shop.door again"],
  [{ kind: "status.line", seq: 1, isRelay: true, isLeaving: false, takenNumber: 0 }, "relays events"],
])("a message that brings no event to a machine says what it is: %#", ([message, detail]) => {
  expect(contentOf({ message, isRepeated: false }, 10)).toMatchObject({ events: null, detail });
});

test("a post is a repetition in a new session with the same process", () => {
  const shown = new ShownMessages(() => "boot");
  const opening = { kind: "init.open", parentBoot: "boot" } as Message;
  const all = shown.of("shop", "shop.door", [post({ seq: 7 }), opening, post({ seq: 2 })]);
  expect(all.map(({ isRepeated }) => isRepeated)).toEqual([false, false, true]);
});

test("the parts of two posts are not joined", () => {
  const { clock } = new World();
  const large = (type: string, number: number) =>
    split(post({ number }, { type, text: "x".repeat(10_000) }), 10, clock);
  const parts = [...large("one", 1), ...large("two", 2)];
  for (const [at, part] of parts.entries()) part.seq = at + 1;
  const shown = new ShownMessages().of("shop", "shop.door", parts.toSpliced(1, 3));
  expect(shown.map((each) => contentOf(each, 10))).toMatchObject([{ events: null }]);
});
