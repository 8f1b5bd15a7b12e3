/** The bounds on waiting events cost only the target that has reached them. */
import { expect, it } from "vitest";
import { type AnyActorRef, createMachine, enqueueActions } from "xstate";
import { machineAt, reply, sendToNode } from "../../../src/index.js";
import { listener, stage } from "../stage.js";

function sender() {
  let self: AnyActorRef | undefined;
  const machine = createMachine({
    entry: (step) => void (self = step.self),
    on: {
      send: {
        actions: sendToNode(
          ({ event }) => event["to"],
          ({ event }) => ({ type: "part", data: event["data"] }),
        ),
      },
    },
  });
  const send = (to: string, count: number, bytes = 0): void => {
    const data = new Uint8Array(bytes);
    for (let left = count; left > 0; left--) self?.send({ type: "send", to, data });
  };
  return { machine, send };
}

it("passes events on to an online site while a relay keeps 80 MB for offline ones", async () => {
  const { world, add } = stage();
  const [office, site] = [sender(), listener()];
  const ids = [...Array.from({ length: 20 }, (_, index) => `s${index}`), "online"];
  const thresholds = { failed: { count: Number.MAX_SAFE_INTEGER } };
  add("hq", { machine: office.machine, children: [{ id: "north" }] });
  add("hq.north", { initTimeoutMs: 100, thresholds, children: ids.map((id) => ({ id })) });
  add("hq.north.online", { machine: site.machine });
  await world.run(4_000);
  for (const id of ids) {
    office.send(`north.${id}`, 40, 100_000);
    await world.run(100);
  }
  await world.run(5_000);
  expect(site.heard).toHaveLength(40);
});

it("delivers events between neighbours while five machines flood a slow target", async () => {
  const { world, add } = stage();
  const cameras = Array.from({ length: 5 }, sender);
  const [desk, door] = [sender(), listener()];
  const children = cameras.map(({ machine }, index) => ({ id: `camera${index}`, machine }));
  add("site", {
    machine: desk.machine,
    children: [...children, { id: "door", machine: door.machine }, { id: "archive" }],
  });
  add("site.archive", { machine: createMachine({ on: { part: {} } }) });
  await world.run(3_000);
  world.network.throttle(["site.archive"], 20_000_000);
  for (const camera of cameras) camera.send("site.archive", 140, 500_000);
  desk.send("door", 3);
  await world.run(200);
  expect(door.heard).toHaveLength(3);
});

it("fails each ask at once whose answer finds no room", async () => {
  const { world, add } = stage();
  const waiting: string[] = [];
  const answerAll = enqueueActions(({ enqueue }) => {
    for (const to of waiting) enqueue(reply(to as never, new Uint8Array(500_000) as never) as never);
  });
  const machine = createMachine({
    on: { read: { actions: ({ event }) => void waiting.push(event["replyTo"]) }, loaded: { actions: answerAll } },
  });
  const cache = machineAt(add("shop", { children: [{ id: "cache", machine }] }), "shop.cache");
  await world.run(2_000);
  const outcomes: string[] = [];
  for (let left = 150; left > 0; left--)
    cache.ask({ type: "read" }).then(
      () => outcomes.push("answered"),
      ({ message }: Error) => outcomes.push(message.replace(/: \d+ events.*/, "")),
    );
  await world.run(1_000);
  void cache.send({ type: "loaded" });
  await world.run(1_000);

  expect(outcomes).toHaveLength(150);
  expect(new Set(outcomes)).toEqual(new Set(["answered", "the machine at shop.cache: its answer cannot be sent"]));
});
