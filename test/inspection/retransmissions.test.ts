/** A session sends a message again if its acknowledgement is late. The option `inspect` still shows one arrow. */
import { describe, expect, test } from "vitest";
import type { InspectionEvent } from "xstate";
import { type Node, pool } from "../../src/index.js";
import { ShownMessages } from "../../src/inspection/view/shown-messages.js";
import { World } from "../tree/node/kit.js";

const commands = { echo: (input: unknown) => input };
const CALL = ["shop > shop.a: COORD_COMMAND echo", "shop.a > shop: COORD_COMPLETE echo"];

function inspector() {
  const arrows: string[] = [];
  const inspect = (event: InspectionEvent): void => {
    if (event.type !== "@xstate.event" || !/^COORD_(?:SYNC$|\w+ echo)/.test(event.event.type)) return;
    const arrow = `${event.sourceRef?.sessionId} > ${event.actorRef.sessionId}: ${event.event.type}`;
    arrows.push(arrow.replaceAll(/node:|#\w+/g, ""));
  };
  return { inspect, arrows };
}

/** Pauses the node's process while `act` begins, until its peer has sent messages of this kind again. */
async function whilePaused(world: World, node: Node, kind: string, act: () => unknown): Promise<void> {
  const sinceMs = world.nowMs;
  world.processOf(node).stop();
  const acting = act();
  await world.until(() => world.sent(kind, { sinceMs }).length > 1, `a repeated ${kind}`);
  world.processOf(node).continue();
  await world.settle(Promise.resolve(acting));
  await world.run(1_000);
}

describe.for(["both", "parent", "child"])("with inspect at %s", (where) => {
  async function stage() {
    const world = new World();
    const { inspect, arrows } = inspector();
    const startChild = async (): Promise<Node> => {
      const child = world.node({ path: "shop.a", commands, ...(where !== "parent" && { inspect }) });
      await world.up(child);
      await world.run(1_000);
      arrows.length = 0;
      return child;
    };
    const shop = world.node({ path: "shop", ...(where !== "child" && { inspect }) });
    await world.up(shop);
    return { world, shop, a: await startChild(), startChild, arrows };
  }

  test("a call to a paused child appears once", async () => {
    const { world, shop, a, arrows } = await stage();
    await whilePaused(world, a, "command.run", () => shop.command("a", "echo", 1));
    expect(arrows).toEqual(CALL);
  });

  test("an answer whose acknowledgement is lost appears once", async () => {
    const { world, shop, arrows } = await stage();
    const sinceMs = world.nowMs;
    const answer = shop.command("a", "echo", 1);
    world.processOf(shop).passes = ({ kinds }) => kinds.includes("command.run") && world.nowMs === sinceMs;
    await world.until(() => world.sent("complete.command", { sinceMs }).length > 1, "a repeated answer");
    await world.settle(answer);
    await world.run(100);
    expect(arrows).toEqual(CALL);
  });

  test("a broadcast that is repeated to a paused child appears once", async () => {
    const { world, shop, a, arrows } = await stage();
    await whilePaused(world, a, "sync.full", () => shop.synchronize("prices"));
    expect(arrows).toEqual(["shop > shop.a: COORD_SYNC"]);
  });

  test("a call in a new session appears, although its numbers are those of an earlier one", async () => {
    const { world, shop, a, startChild, arrows } = await stage();
    const call = () => world.settle(shop.command("a", "echo", 1));
    await call();
    await world.end(a);
    await startChild();
    await call();
    expect(arrows).toEqual(CALL);
  });
});

test("a direct call to a paused member appears once", async () => {
  const world = new World();
  const { inspect, arrows } = inspector();
  const shop = world.node({ path: "shop", children: [pool("orders", { direct: true })], inspect });
  const member = world.node({ path: "shop.orders.a", commands, inspect });
  const web = world.node({ path: "shop.web", inspect });
  await world.up(shop, member, web);
  const call = () => web.call("shop.orders", "echo", 1);
  const direct = ["shop.web > shop.orders.a: COORD_COMMAND echo", "shop.orders.a > shop.web: COORD_COMPLETE echo"];
  while (!arrows.includes(direct[0] as string)) await world.settle(call());
  await world.run(1_000);
  arrows.length = 0;
  await whilePaused(world, member, "command.run", call);
  expect(arrows).toEqual(direct);
});

test("a tap knows a copy after any number of messages, and takes a late original for none", () => {
  const shown = new ShownMessages();
  const isRepeated = (seq: number) =>
    shown.of("shop", "shop.a", [{ kind: "command.cancel", seq, commandId: "c" }], "session")[0]?.isRepeated;
  const numbers = Array.from({ length: 30_000 }, (_, at) => at + 1).filter((seq) => seq !== 7);
  expect(numbers.filter(isRepeated)).toEqual([]);
  expect([1, 7, 7, 8, 30_001].map(isRepeated)).toEqual([true, false, true, true, false]);
});
