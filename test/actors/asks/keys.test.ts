/** An ask with an idempotency key is applied once, and each repeat gets the first reply. */
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { shardOf } from "../../../machines/actors/placement.js";
import { type ActorKind, actorKind, actors } from "../../../src/actors.js";
import { reply } from "../../../src/index.js";
import { decodeEntry, questionEntryOf, queueOf } from "../../../src/actors/shard/answers/answer-entries.js";
import { machineOf } from "../three-kinds.js";
import { type Args, HOUR_MS, KINDS, pair, receiverOf, replyTo, Scene, sendTo } from "./kit.js";

const keyed = (idempotencyKey: string) => [HOUR_MS, { idempotencyKey }] as const;
const plain = { from: "plain", to: "durable" } as const;

/** Takes the shard from its host, so it ends a test. */
async function storedIn(scene: Scene, queue: string, id = "host") {
  const kind = await scene.state.open("durable-host");
  const shard = await kind.claim(shardOf(id, kind.shards));
  return shard.messages({ box: "answers", queue, limit: Infinity });
}

const questionOf = (key: string) =>
  questionEntryOf("host", { type: "send", key, argument: { type: "keep", replyTo: "ask:1:shop" } } as never) as {
    askId: string;
  };

describe.each(["plain", "client", "node", "live"] as const)("%s asks with a key", (from) => {
  it("and a repeat gets the first reply", async () => {
    const { go, got, heard, scene } = await pair({ from, to: "durable" });
    await go({ type: "double", n: 1 }, ...keyed("a"));
    await go({ type: "double", n: 5 }, ...keyed("a"));
    await go({ type: "double", n: 7 }, ...keyed("b"));
    expect([got, heard.length, scene.warnings]).toEqual([[2, 2, 14], 2, []]);
  });

  it("and a repeat after a timeout gets the reply that comes later", async () => {
    const { go, tell, got, heard } = await pair({ from, to: "durable" });
    await go({ type: "keep" }, 100, { idempotencyKey: "a" });
    await go({ type: "keep" }, ...keyed("a"));
    await tell({ type: "release", answer: "first" });
    await tell({ type: "release", answer: "second" });
    await go({ type: "keep" }, ...keyed("a"));
    expect([got, heard.length]).toEqual([["ASK_TIMED_OUT", "first", "first"], 1]);
  });
});

it("answers fifty asks that share a key and come at once", async () => {
  const { scene, receiver, heard } = await pair(plain);
  const asked = Array.from({ length: 50 }, (_, n) =>
    receiver.at(scene.root).ask({ type: "double", n: n + 1 } as never, { idempotencyKey: "a" }),
  );
  expect([new Set(await scene.settle(Promise.all(asked))), heard.length]).toEqual([new Set([2]), 1]);
});

it.each(["stop", "kill"])("a reply and a waiting asker outlast a %s of the host", async (end) => {
  const { scene, world, receiver, go, got, heard } = await pair(plain);
  await go({ type: "double", n: 2 }, ...keyed("a"));
  await go({ type: "keep" }, ...keyed("b"));
  if (end === "kill") world.kill("host");
  else await scene.settle(receiver.node.stop());
  await scene.host("next", [receiver.kind as ActorKind]);
  await scene.settle(receiver.at(scene.root).send({ type: "release", answer: "late" }), 60_000);
  await world.until(() => got.length === 2, { withinMs: 60_000 });
  await go({ type: "double", n: 9 }, ...keyed("a"));
  await world.until(() => got.length === 3, { withinMs: 60_000 });
  expect([got, heard.length]).toEqual([[4, "late", 4], 2]);
});

it("a repeat gets the reply of an actor that has finished with it, and fails once the actor is deleted", async () => {
  const { scene, go, got, errors } = await pair(plain);
  await go({ type: "last", n: 4 }, ...keyed("a"));
  await go({ type: "last", n: 4 }, ...keyed("a"));
  await scene.settle(actors(scene.root).of("durable-host").delete("host"));
  await go({ type: "last", n: 4 }, ...keyed("a"));
  expect(got).toEqual([8, 8, "ASK_FAILED"]);
  expect(errors[0]?.message).toContain("it was deleted");
});

it("a repeat of a question that was taken and not answered fails as the first did, and says so", async () => {
  const { go, got, errors } = await pair(plain);
  for (const type of ["finish", "finish"]) await go({ type }, ...keyed(type));
  expect(got).toEqual(["ASK_FAILED", "ASK_FAILED"]);
  expect(errors[1]?.message).toContain("the first ask with this idempotency key has failed: it has finished");
});

it("an ignored question leaves its key unused, and hides no reply that the key has", async () => {
  let isOpen = false;
  const { go, got } = await pair(plain, { on: { pay: { guard: () => isOpen, actions: reply(replyTo, "paid") } } });
  for (isOpen of [false, true, false, false]) await go({ type: "pay" }, ...keyed("a"));
  await go({ type: "undeclared" }, ...keyed("b"));
  expect(got).toEqual(["ASK_IGNORED", "paid", "paid", "paid", "ASK_IGNORED"]);
});

it("a machine that no longer declares the event gives a repeat its first reply", async () => {
  const { scene, world, receiver, go, got } = await pair(plain, { on: { pay: { actions: reply(replyTo, "paid") } } });
  await go({ type: "pay" }, ...keyed("a"));
  await scene.settle(receiver.node.stop());
  await scene.host("next", [actorKind("durable-host", receiverOf([]))]);
  await go({ type: "pay" }, ...keyed("a"));
  await world.until(() => got.length === 2, { withinMs: 60_000 });
  expect(got).toEqual(["paid", "paid"]);
});

it("a repeat that the schema rejects gets the first reply", async () => {
  const events = z.looseObject({ type: z.string(), n: z.number().positive() });
  const { go, got } = await pair(plain, { host: { options: { events } } });
  for (const n of [1, -1]) await go({ type: "double", n }, ...keyed("a"));
  expect(got).toEqual([2, 2]);
});

it("the actor's later events do not overtake its reply", async () => {
  const both = { actions: [reply(replyTo, "answer"), sendTo("node", "site", { type: "after" })] };
  const { go, got } = await pair({ from: "node", to: "durable" }, { on: { both } });
  await go({ type: "both" }, ...keyed("a"));
  expect(got).toEqual(["answer", "after"]);
});

it.each(["echo", "pass"])("a reply to %s that is too large to be stored fails its repeat", async (type) => {
  const pass = {
    actions: sendTo("node", "third", ({ event }: Args) => ({ type: "large", replyTo: event["replyTo"] })),
  };
  const large = { actions: reply(replyTo, "x".repeat(300_000)) };
  const { scene, go, errors } = await pair(plain, { on: { pass, echo: large } });
  await scene.place("node", "third", receiverOf([], { large }));
  for (const _ of [1, 2]) await go({ type }, ...keyed("a"));
  expect(errors.at(-1)?.message).toMatch(/has failed: its answer cannot be sent: it has \d+ bytes/);
});

it("a send rejects the key of a recent event of another type", async () => {
  const { scene, go } = await pair(plain);
  const send = (type: string) =>
    scene.settle(actors(scene.root).of("durable-host").send("host", { type, n: 1 }, { idempotencyKey: "a" }));
  await go({ type: "double", n: 1 }, ...keyed("a"));
  await expect(send("finish")).rejects.toMatchObject({ code: "ACTOR_KEY_REUSED" });
  expect(await send("double")).toMatchObject({ isDuplicate: true, value: "open" });
});

it("a step that fails leaves the key unused", async () => {
  const { go, got } = await pair(plain);
  await go({ type: "crash", n: 1 }, ...keyed("a"));
  await go({ type: "double", n: 3 }, ...keyed("a"));
  expect(got).toEqual(["ASK_FAILED", 6]);
});

it("fails at once if a send or another type of event has used the key", async () => {
  const { scene, go, got, errors } = await pair(plain);
  await scene.settle(actors(scene.root).of("durable-host").send("host", { type: "note" }, { idempotencyKey: "sent" }));
  await go({ type: "double", n: 1 }, ...keyed("sent"));
  await go({ type: "double", n: 1 }, ...keyed("a"));
  await go({ type: "echo", value: 7 }, ...keyed("a"));
  expect(got).toEqual(["ASK_FAILED", 2, "ASK_FAILED"]);
  expect(errors[0]?.message).toContain("no reply is stored for it");
  expect(errors[1]?.message).toContain("the event double has used this idempotency key");
});

it.each(KINDS)("keeps the reply of a %s to which the question was passed on", async (to) => {
  const passOn = (type: string) => ({
    actions: sendTo(to, "third", ({ event }: Args) => ({ ...event, type })),
  });
  const { scene, go, got } = await pair(plain, { on: { pass: passOn("double"), lose: passOn("never") } });
  const heard: never[] = [];
  await scene.place(to, "third", receiverOf(heard));
  for (const type of ["pass", "pass", "lose", "lose"]) await go({ type, n: 3 }, ...keyed(type));
  expect([got, heard.length]).toEqual([[6, 6, "ASK_FAILED", "ASK_FAILED"], 1]);
});

it("creates its actor once", async () => {
  const scene = new Scene();
  const heard: never[] = [];
  const kind = actorKind("counter", receiverOf(heard));
  await scene.host("a", [kind]);
  const options = { create: {}, idempotencyKey: "a" };
  const asked = (n: number) =>
    scene.settle(
      actors(scene.root)
        .of(kind)
        .ask("new", { type: "double", n } as never, options),
    );
  expect([await asked(1), await asked(2), heard.length]).toEqual([2, 2, 1]);
});

it("stores its entries in a fixed form", async () => {
  const { scene, go } = await pair(plain);
  await go({ type: "double", n: 1 }, ...keyed("a"));
  const stored = await storedIn(scene, "9fEjQ23DPVP707T");
  const [question, answer] = stored.map(({ data }) => decodeEntry(data));
  const askId = expect.stringMatching(/^kept-9fEjQ23DPVP707T[\w-]{16}$/);
  expect(question).toEqual({ askId, asker: expect.stringMatching(/^ask:.*:shop\.site$/), type: "double" });
  expect(answer).toEqual({
    askId,
    reply: { type: "xstate.reply", to: `ask:${question?.askId}::durable-host/host`, answer: 2 },
  });
});

it("deletes a reply when its key expires, also on the next host, and then takes the key again", async () => {
  const host = { options: { retention: { keysMs: 120_000 } } };
  const { scene, world, receiver, go, got } = await pair(plain, { host });
  await go({ type: "double", n: 1 }, ...keyed("a"));
  await scene.settle(receiver.node.stop());
  await scene.host("next", [receiver.kind as ActorKind]);
  await world.run(450_000);
  await go({ type: "double", n: 2 }, ...keyed("b"));
  await world.run(450_000);
  await go({ type: "double", n: 3 }, ...keyed("a"));
  await world.run(450_000);
  expect(got).toEqual([2, 4, 6]);
  for (const queue of ["expiry", ...["a", "b"].map((key) => queueOf(questionOf(key).askId))])
    expect(await storedIn(scene, queue)).toEqual([]);
});

it("a forged reply answers no ask, and takes no space", async () => {
  const { scene, go, got } = await pair(plain);
  const forged = ["a", "unused"].map((key) =>
    reply(`ask:${questionOf(key).askId}::durable-host/host` as never, "forged"),
  );
  const forger = await scene.place("node", "forger", machineOf({ on: { forge: { actions: forged } } }));
  await go({ type: "keep" }, ...keyed("a"));
  await scene.tell(forger, { type: "forge" });
  expect(got).toEqual([]);
  expect(await storedIn(scene, "expiry")).toHaveLength(3);
  expect(await storedIn(scene, queueOf(questionOf("unused").askId))).toEqual([]);
});

it.each([
  ["node", "live", "left out unless the kind is durable"],
  ["durable", "durable", "left out in a durable actor"],
] as const)("a %s cannot give a key to a %s", async (from, to, rule) => {
  const { go, errors, heard } = await pair({ from, to });
  await go({ type: "double", n: 1 }, ...keyed("a"));
  expect([errors.map(({ message }) => message), heard]).toEqual([[expect.stringContaining(rule)], []]);
});
