/** Calls and messages for a missing actor, while the posts of its shard cannot be read. */
import { describe, expect, it } from "vitest";
import { createMachine } from "xstate";
import { actorKind, sendToActor } from "../../../src/actors.js";
import { unavailable } from "../../../src/actors/shard/calls.js";
import { sleep } from "../../../src/base/async/sleep.js";
import { Rig } from "./rig.js";

const order = actorKind("order", createMachine({}));
const shop = actorKind("shop", createMachine({ entry: sendToActor(order, "o", { type: "pay" }) }));

const BROKEN = {
  hangs: () => new Promise<void>(() => {}),
  fails: () => Promise.reject(new Error("PostgreSQL did not answer")),
};

async function start(flush: () => Promise<void>) {
  const rig = new Rig();
  const sender = await rig.host(shop);
  const posts = { storedThroughMs: 0, delivered: 0, flush };
  rig.posts = posts;
  const warnings = () => rig.logs.filter(({ event }) => event === "actor.orderUnknown").length;
  const pass = (ms: number) => rig.run(sleep(rig.clock, ms));
  return { rig, sender, posts, warnings, pass, shard: await rig.host(order) };
}

describe.for(["hangs", "fails"] as const)("while the read of posts %s", (how) => {
  it("actors are still created, with one warning", async () => {
    const { rig, shard, warnings } = await start(BROKEN[how]);
    expect(await rig.run(shard.get("o"))).toBeNull();
    expect(await rig.run(shard.create("o", undefined))).toMatchObject({ isDuplicate: false });
    expect(warnings()).toBe(1);
  });

  it("a message waits for 30 seconds, and the shard goes on", async () => {
    const { rig, sender, pass } = await start(BROKEN[how]);
    await rig.run(sender.create("s", undefined));
    await pass(29_000);
    expect(await rig.deadLetters(order)).toHaveLength(0);
    await pass(2_000);
    expect(await rig.deadLetters(order)).toHaveLength(1);
  });
});

describe("a call to a missing actor", () => {
  it("repeats a read that has failed", async () => {
    const { rig, shard, posts, warnings, pass } = await start(BROKEN.fails);
    const answer = shard.get("o");
    await pass(2_500);
    posts.flush = () => Promise.resolve();
    expect([await rig.run(answer), warnings()]).toEqual([null, 0]);
  });

  it("waits for as long as posts are delivered", async () => {
    const { shard, posts, pass } = await start(BROKEN.hangs);
    shard.get("o").catch(() => {});
    for (; posts.delivered < 10; posts.delivered++) await pass(1_000);
    expect(shard.stats().pending).toBe(1);
  });

  it("is left to the next owner if the closing shard rejects the posts", async () => {
    const closing = unavailable("order", null, "its shard is moving to another host", "notStarted");
    const { rig, shard, posts, pass } = await start(() => Promise.resolve());
    const release = rig.hold();
    const created = shard.create("other", undefined);
    await pass(10);
    posts.flush = () => Promise.reject(closing);
    const answer = shard.get("o").catch((error: unknown) => error);
    const closed = shard.close();
    await pass(10_000);
    release();
    await rig.run(Promise.all([created, closed]));
    expect([await answer, await shard.ended]).toMatchObject([{ code: "ACTOR_UNAVAILABLE" }, { cause: "closed" }]);
  });
});
