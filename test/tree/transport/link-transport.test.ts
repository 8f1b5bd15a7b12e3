/** Two roots of one path, each with its pool, on one server. */
import { expect, test } from "vitest";
import { childrenSubject, downSubject, upSubject } from "../../../src/tree/protocol/subjects.js";
import { linkTransport } from "../../../src/tree/transport/subtree-transport.js";
import { World } from "../node/kit.js";

const POOL = "shop.replicas";

function rootIn(world: World, name: string) {
  const { transport: outer, clock } = world.process();
  const transport = linkTransport(outer, POOL, clock);
  const heard: string[] = [];
  for (const subject of [childrenSubject(outer, "shop"), downSubject(outer, POOL)])
    transport.subscribe(subject, (payload) => heard.push(Buffer.from(payload).toString()));
  const talk = (child: string): void => {
    transport.publish(upSubject(outer, child), Buffer.from(`${name} up`));
    transport.publish(downSubject(outer, child), Buffer.from(`${name} down`));
  };
  return { heard, talk };
}

test("a root and its pool hear each other once, and never their rivals", async () => {
  const world = new World();
  const [former, next] = [rootIn(world, "former"), rootIn(world, "next")];
  former.talk(POOL);
  await world.run(60_000);
  next.talk(POOL);
  await world.run(60_000);
  expect(former.heard).toEqual(["former up", "former down"]);
  expect(next.heard).toEqual(["next up", "next down"]);
});

test("both roots hear any other child", async () => {
  const world = new World();
  const [former, next] = [rootIn(world, "former"), rootIn(world, "next")];
  former.talk("shop.audit");
  await world.run(1_000);
  expect([former.heard, next.heard]).toEqual([["former up"], ["former up"]]);
});
