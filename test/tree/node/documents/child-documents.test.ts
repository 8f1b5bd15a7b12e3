import { beforeEach, expect, it } from "vitest";
import { createNode, type Node, pool } from "../../../../src/index.js";
import { loggerFrom } from "../../../../src/base/logging/logger.js";
import { SimulatedWorld } from "../../../../src/testing/index.js";
import { documentsOf, Fleet, type Options } from "../fleet-kit.js";

const LARGE = "7".repeat(50_000);
let fleet: Fleet;
beforeEach(() => void (fleet = new Fleet()));

async function tree(options: Options = {}) {
  const hq = fleet.node("hq", options);
  const a = fleet.node("hq.a", { commands: { ping: () => "pong" } });
  const b = fleet.node("hq.b", { commands: { ping: () => "pong" } });
  await fleet.run();
  const publish = async (documentOf: (id: string) => unknown) => {
    const version = hq.synchronize(documentOf);
    await fleet.run();
    return version;
  };
  return { hq, a, b, publish, got: [documentsOf(a), documentsOf(b)] };
}

it("sends only the changed document, and gives every child the version", async () => {
  const { hq, a, publish, got } = await tree();
  await publish((id) => id + LARGE);
  const waiting = hq.fanOut("*", "ping", null, { minSyncVersion: 2 }).outcomes;
  const bytes = await fleet.bytesOf(hq, () => publish((id) => id.replace("b", "c") + LARGE));
  expect(Math.round(bytes / LARGE.length)).toBe(1);
  expect(got).toEqual([[`a${LARGE}`], [`b${LARGE}`, `c${LARGE}`]]);
  expect([a.synced?.version, hq.child("a")?.status?.syncVersion]).toEqual([2, 2]);
  expect(await fleet.settle(waiting)).toMatchObject([{ status: "completed" }, { status: "completed" }]);
});

it.each<[string, () => unknown]>([
  ["throws", () => JSON.parse("{")],
  ["returns too much", () => "7".repeat(2_000_000)],
  ["returns a promise", async () => 1],
])("leaves one child behind if the function %s for it", async (_, fail) => {
  const errors: unknown[] = [];
  const logger = loggerFrom((level) => (_fields, message) => void (level === "error" && errors.push(message)));
  const { hq, a, publish, got } = await tree({ logger });
  await publish(() => "old");
  const minSyncVersion = await publish((id) => (id === "a" ? fail() : "new"));
  const outcome = await fleet.settle(hq.tryCommand("a", "ping", null, { minSyncVersion, timeoutMs: 5_000 }));
  expect([outcome.status, hq.child("a")?.status?.syncVersion]).toEqual(["notStarted", 1]);
  expect(got).toEqual([["old"], ["old", "new"]]);
  expect(errors).toEqual([expect.stringContaining("the document of child a")]);
  await publish(() => "old");
  expect(a.synced).toMatchObject({ version: 3, document: "old" });
});

it("makes the document again at a new session, and sends it only if it differs", async () => {
  const { hq, a, b, publish, got } = await tree();
  const documents: Record<string, string> = { a: LARGE, b: "old" };
  await publish((id) => documents[id]);
  fleet.cut([hq], [a, b]);
  await fleet.run(60_000);
  documents["b"] = "new";
  expect(await fleet.bytesOf(hq, () => fleet.heal())).toBeLessThan(LARGE.length);
  expect(got).toEqual([[LARGE], ["old", "new"]]);
});

it("sends an unchanged document whose first copy was lost with its session", async () => {
  const { hq, a, publish } = await tree();
  await publish(() => "old");
  fleet.cut([hq], [a]);
  await publish(() => "new");
  await fleet.run(60_000);
  await publish(() => "new");
  await fleet.heal();
  expect(a.synced).toMatchObject({ version: 3, document: "new" });
});

it("sends an unchanged document to a new process", async () => {
  const { a, publish } = await tree();
  await publish((id) => id);
  fleet.host(a).kill();
  const next = fleet.node("hq.a");
  await fleet.run();
  expect(next.synced?.document).toBe("a");
});

it.each<[string, unknown]>([
  ["its own document", () => "prices"],
  ["a shared document", "prices"],
])("gives a new process %s before the calls that wait for it", async (_, source) => {
  const hq = fleet.node("hq", { children: [{ id: "a", remote: true }] });
  hq.synchronize(source);
  await fleet.run(100);
  for (let life = 1; life <= 2; life++) {
    const answer = hq.command("a", "quote", null, { idempotent: true });
    const a: Node = fleet.node("hq.a", { commands: { quote: () => a.synced?.document } });
    expect(await fleet.settle(answer)).toBe("prices");
    fleet.host(a).kill();
  }
});

it("alternates with a shared document, which is sent even if it is unchanged", async () => {
  const { hq, publish, got } = await tree();
  for (let round = 0; round < 2; round++) {
    hq.synchronize("a");
    await fleet.run();
    await publish((id) => id);
  }
  expect(got).toEqual([
    ["a", "a"],
    ["a", "b", "a", "b"],
  ]);
});

it("gives a pool's members the pool's document, once", async () => {
  const { hq, publish } = await tree({ children: [pool("tills")] });
  const members = ["x", "y"].map((id) => fleet.node(`hq.tills.${id}`, { commands: { ping: () => "pong" } }));
  const got = members.map(documentsOf);
  await fleet.run();
  await publish((id) => id);
  const minSyncVersion = await publish((id) => id);
  expect(got).toEqual([["tills"], ["tills"]]);
  expect(await fleet.settle(hq.command("tills", "ping", null, { minSyncVersion }))).toBe("pong");
});

it.each<[string, (document: string) => unknown]>([
  ["its own document", (document) => () => document],
  ["a shared document", (document) => document],
])("skips versions of %s only for the child whose link cannot carry them", async (_, sourceOf) => {
  const { hq, a, got } = await tree();
  fleet.world.network.throttle([fleet.host(a).name], 16_000);
  for (let version = 1; version <= 20; version++) {
    hq.synchronize(sourceOf(version + LARGE));
    await fleet.run(500);
  }
  const outcome = await fleet.settle(hq.tryCommand("a", "ping", null, { minSyncVersion: 20, timeoutMs: 10_000 }));
  expect(outcome.status).toBe("completed");
  expect(a.synced?.document).toBe(20 + LARGE);
  expect(got[1]).toHaveLength(20);
});

it("sends the document that waits for a slow link before the parent stops", async () => {
  const { hq, a } = await tree();
  fleet.world.network.throttle([fleet.host(a).name], 16_000);
  for (const document of [LARGE, "last"]) {
    hq.synchronize(document);
    await fleet.run(500);
  }
  await fleet.settle(hq.stop());
  await fleet.run();
  expect(a.synced?.document).toBe("last");
});

it("still broadcasts a shared document while one child is silent", async () => {
  const { hq, a } = await tree();
  for (const id of ["c", "d", "e"]) fleet.node(`hq.${id}`);
  await fleet.run();
  fleet.host(a).kill();
  await fleet.run(100);
  const publish = async () => {
    hq.synchronize(LARGE);
    await fleet.run(1_000);
  };
  await publish();
  expect(await fleet.bytesOf(hq, publish)).toBeLessThan(2 * LARGE.length);
});

it("sends a large document over a distant link in one trip, also after a pause", async () => {
  const { hq, a, publish } = await tree();
  fleet.world.network.setFaults({ minDelayMs: 50, maxDelayMs: 50 });
  await publish(() => LARGE.repeat(4));
  await fleet.run(60_000);
  const version = hq.synchronize((id) => id + LARGE.repeat(4));
  await fleet.run(60);
  expect(a.synced?.version).toBe(version);
});

it.each<[string, (price: number) => unknown]>([
  ["its own document", (price) => () => price],
  ["the shared document", (price) => price],
])("gives a child that reconnects %s before a waiting call", async (_, documentFor) => {
  const hq = fleet.node("hq", { children: [{ id: "a" }, { id: "b" }] });
  const a: Node = fleet.node("hq.a", { autonomous: true, commands: { price: () => a.synced?.document } });
  fleet.node("hq.b");
  hq.synchronize(documentFor(40));
  await fleet.run();
  fleet.cut([hq], [a]);
  await fleet.run(60_000);
  hq.synchronize(documentFor(45));
  await fleet.run();
  const price = hq.command("a", "price", null, { idempotent: true, timeoutMs: 90_000 });
  await fleet.heal();
  expect(await price).toBe(45);
});

it.each<[string, (text: string) => unknown]>([
  ["a shared document", (text) => text],
  ["its own document", (text) => () => text],
])("a call from a child.changed listener finds a reconnected child with %s", async (_, documentOf) => {
  const world = new SimulatedWorld({ seed: 4, network: { minDelayMs: 5, maxDelayMs: 10 } });
  const house = world.process("house", (here) => createNode({ path: "house", ...here, logger: "silent" }));
  for (const id of ["front", "back"])
    world.process(id, (here) => {
      const commands = { rules: (): unknown => door.synced?.document };
      const door: Node = createNode({ path: `house.${id}`, ...here, logger: "silent", commands });
      return door;
    });
  house.synchronize(documentOf("old"));
  await world.run(5_000);
  world.network.partition(["house"], ["back"]);
  house.synchronize(documentOf("new"));
  await world.run(120_000);
  const answers: Promise<unknown>[] = [];
  house.on("child.changed", ({ id, state }) => {
    if (id === "back" && state === "alive") answers.push(house.command(id, "rules"));
  });
  world.network.heal();
  await world.run(60_000);
  expect(await Promise.all(answers)).toEqual(["new"]);
});
