/** A sender knows its receiver's kind only by name, as a process does that has not imported it. */
import { describe, expect, it } from "vitest";
import type { AnyEventObject } from "xstate";
import { type ActorKind, actorKind, actors } from "../../../src/actors.js";
import { liveActors } from "../../../src/actors/live/live.js";
import { liveKind, sendToActor } from "../../../src/app.js";
import { ask, type PassingCall } from "../../../src/index.js";
import { machineOf } from "../three-kinds.js";
import { type Args, askerOf, HOUR_MS, receiverOf, Scene } from "./kit.js";

let names = 0;

async function stage(host: object = {}) {
  const scene = new Scene();
  const name = `undeclared-${++names}`;
  const heard: AnyEventObject[] = [];
  // The copies have a name that nothing has declared.
  const live = { ...liveKind("declared-live", receiverOf(heard)), name };
  const durable: ActorKind = { ...actorKind("declared-durable", receiverOf(heard)), name };
  const hostNode = await scene.add("host", host);
  const notes = sendToActor(name, "host", ({ event }: Args) => ({ type: "note", n: event["n"] }));
  const sender = await scene.place("node", "site", machineOf({ on: { go: { actions: notes } } }));
  return {
    scene,
    name,
    send: (...numbers: number[]) =>
      scene.settle(Promise.all(numbers.map((n) => sender.at(sender.node).send({ type: "go", n })))),
    numbers: () => heard.map((event) => event["n"]),
    startLive: () => scene.settle(liveActors(hostNode).of(live).start("host")),
    startDurable: async () => {
      await scene.settle(actors(hostNode).host([durable], { state: scene.state }));
      await scene.settle(actors(hostNode).of(durable).create("host"));
    },
  };
}

describe("a live actor of an undeclared kind", () => {
  it("gets the events in order", async () => {
    const { scene, send, numbers, startLive } = await stage();
    await startLive();
    await send(1, 2, 3);
    await scene.world.run(1);
    await send(4);
    await expect.poll(() => scene.world.run(500).then(numbers)).toEqual([1, 2, 3, 4]);
    await send(5);
    await scene.world.run(40_000);
    expect([numbers(), scene.warnings]).toEqual([[1, 2, 3, 4, 5], []]);
  });

  it("answers an ask", async () => {
    const { scene, name, startLive } = await stage();
    await startLive();
    const got: unknown[] = [];
    const asker = await scene.place("node", "asker", askerOf(ask(name), got));
    await scene.tell(asker, {
      type: "go",
      input: { id: "host", event: { type: "double", n: 21 }, timeoutMs: HOUR_MS },
    });
    await expect.poll(() => scene.world.run(500).then(() => got)).toEqual([42]);
  });

  it("misses what was sent before any ran", async () => {
    const { scene, send, numbers, startLive } = await stage();
    await send(1);
    await scene.world.run(10_000);
    await startLive();
    await send(2);
    await expect.poll(() => scene.world.run(500).then(numbers)).toEqual([2]);
    expect(scene.warnings).toMatchObject([{ event: "live.messageLost" }]);
  });

  it("gets nothing from a sender that a rule denies", async () => {
    const { scene, send, numbers, startLive } = await stage({
      authorize: ({ caller }: PassingCall) => caller !== "shop.site",
    });
    await startLive();
    await send(1);
    const events = (): unknown[] => scene.warnings.map(({ event }) => event);
    await expect.poll(() => scene.world.run(500).then(events)).toContain("machine.dropped");
    expect(numbers()).toEqual([]);
  });
});

it("delivers the events for an undeclared durable kind", async () => {
  const { scene, send, numbers, startDurable } = await stage();
  await startDurable();
  await send(1, 2);
  await scene.world.run(5_000);
  expect([numbers(), scene.warnings]).toEqual([[1, 2], []]);
});
