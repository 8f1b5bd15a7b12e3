/** Calls, watches and queries whose answers exceed one message, and bursts that exceed a reader's buffer. */
import { describe, expect, it, onTestFinished } from "vitest";
import { assign, createMachine, emit } from "xstate";
import { actorKind, actors, sendToActor, memoryActors } from "../../../src/actors.js";
import { createClient, createNode, memoryTransport, nodeOperations } from "../../../src/index.js";
import { Cluster, listKind, range } from "./kit.js";

const MESSAGE_BYTES = 8_192;

const machine = createMachine({
  context: ({ input }) => ({ count: 0, text: "x".repeat((input as number | undefined) ?? 0) }),
  on: {
    add: { actions: [assign({ count: ({ context }) => context["count"] + 1 }), emit({ type: "added" })] },
    grow: { actions: assign({ text: "x".repeat(20_000) }) },
    post: { actions: sendToActor("counter", "nobody", { type: "mail", text: "x".repeat(3_000) }) },
  },
});
const counter = actorKind("counter", machine, { index: ({ context }) => ({ start: context["text"].slice(0, 1_000) }) });

async function shop(maxPayloadBytes = MESSAGE_BYTES) {
  const transport = memoryTransport({ maxPayloadBytes });
  const node = createNode({ path: "shop", transport });
  await node.start();
  const client = createClient({ root: "shop", name: "api", transport });
  onTestFinished(() => client.stop().then(() => node.stop()));
  await actors(node).host([counter], { state: memoryActors() });
  return { local: actors(node).of(counter), remote: actors(client).of(counter) };
}

describe("answers that exceed a message", () => {
  it("give each event of a burst its own answer, also if the actor grows in the middle", async () => {
    const { remote } = await shop();
    await remote.create("a", 0);
    const events = range(30).map((place) => ({ type: place === 5 ? "grow" : "add" }));
    const answers = await Promise.all(events.map((event, at) => remote.send("a", event, { idempotencyKey: `k${at}` })));
    expect(answers.map(({ revision, isDuplicate }) => [revision, isDuplicate])).toEqual(
      range(30).map((place) => [place + 2, false]),
    );
  });

  it("reach the callers of get, explain and list", async () => {
    const { remote } = await shop();
    const ids = range(20).map((place) => `a${10 + place}`);
    await Promise.all(ids.map((id) => remote.create(id, 20_000)));
    expect((await remote.get("a10"))?.context["text"]).toHaveLength(20_000);
    expect((await remote.explain("a10")).context["text"]).toHaveLength(20_000);
    expect((await remote.list()).map(({ id }) => id)).toEqual(ids);
  });

  it("list all dead letters", async () => {
    const { local, remote } = await shop();
    await local.create("a", 0);
    await Promise.all(range(10).map(() => local.send("a", { type: "post" })));
    await expect.poll(() => local.deadLetters()).toHaveLength(10);
    expect(await remote.deadLetters()).toEqual(await local.deadLetters());
  });
});

it("splits a burst of events into requests that fit into a message", async () => {
  const { remote } = await shop();
  await remote.create("a", 0);
  const answers = await Promise.all(range(20).map(() => remote.send("a", { type: "add", text: "x".repeat(2_000) })));
  expect(answers.at(-1)?.context["count"]).toBe(20);
});

describe("a reader that keeps up", () => {
  it.each([
    ["remote", 60, 20_000],
    ["local", 60, 20_000],
    ["local", 2_000, 0],
  ] as const)("and is %s sees each of %i changes with %i bytes", async (where, count, bytes) => {
    const handles = await shop();
    await handles.local.create("a", bytes);
    const changes = handles[where].watch("a");
    await changes.next();
    const sending = Promise.all(range(count).map(() => handles.local.send("a", { type: "add" })));
    let added = 0;
    for await (const { emitted, context } of changes) {
      added += emitted.length;
      if (context["count"] === count) break;
    }
    await sending;
    expect(added).toBe(count);
  });

  it("watches more actors of a shard than one message can name", async () => {
    const { local, remote } = await shop();
    const id = "a".repeat(1_000);
    await local.create(id, 0);
    const waits = range(20).map(() => remote.until(id, ({ context }) => context["count"] === 1));
    await local.send(id, { type: "add" });
    expect(await Promise.all(waits)).toHaveLength(20);
  });
});

describe("delete", () => {
  it("rejects a key that another call has used, and deletes nothing", async () => {
    const { remote } = await shop();
    await remote.create("a", 0, { idempotencyKey: "created" });
    await remote.send("a", { type: "add" }, { idempotencyKey: "sent" });
    for (const idempotencyKey of ["created", "sent"]) {
      const reused = { code: "ACTOR_KEY_REUSED", outcome: "notStarted" };
      await expect(remote.delete("a", { idempotencyKey })).rejects.toMatchObject(reused);
    }
    expect(await remote.delete("a", { idempotencyKey: "deleted" })).toBe(true);
    expect(await remote.delete("a", { idempotencyKey: "deleted" })).toBe(true);
  });
});

it("lists the paused actor of a client among the root's incidents", async () => {
  const cluster = new Cluster();
  const client = cluster.client();
  const sender = actorKind("sender", createMachine({ entry: sendToActor("list", "x", { type: "fail" }) }));
  const list = actorKind("list", listKind.machine, { retry: { maxAttempts: 1 } });
  await cluster.settle(actors(client).host([list, sender], { state: cluster.state }));
  await cluster.settle(actors(client).of(list).create("x"));
  await cluster.settle(actors(client).of(sender).create("s"));
  await cluster.settle(
    actors(client)
      .of(list)
      .until("x", ({ status }) => status === "paused"),
  );
  await cluster.settle(actors(client).kinds());
  const incidents = await cluster.settle(client.call("shop", nodeOperations.incidents, {}));
  expect(incidents).toContainEqual(expect.objectContaining({ kind: "failure", path: client.path }));
});
