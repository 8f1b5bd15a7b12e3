/** Copies that nodes of a tree write while they are cut off, in virtual time. */
import { expect, test, vi } from "vitest";
import { mergers } from "../../machines/index.js";
import { replicas } from "../../src/services.js";
import { gate, World } from "../tree/node/kit.js";
import { contract, operation } from "../../src/index.js";

const work = contract("work", 1, { finish: operation<void, void>() });
const MEMBERS = ["shop.a", "shop.b", "shop.c"];
const STRATEGIES = {
  note: { type: "last_writer_wins" },
  "tags/": { type: "merge_function", merge: mergers.union },
  "legal/": { type: "reject" },
} as const;
const OPTIONS = { members: MEMBERS, strategies: STRATEGIES };

async function family() {
  const world = new World();
  const nodes = ["shop", ...MEMBERS].map((path) => world.node({ path }));
  await world.up(...nodes);
  const copies = nodes.slice(1).map((node) => replicas(node).open("tags", OPTIONS));
  await world.until(() => copies.every(({ unmet }) => unmet.length === 0));
  return { world, nodes, copies };
}

test("each accepts writes while it is cut off, and merges on return by its prefix's strategy", async () => {
  const { world, nodes, copies } = await family();
  const [a, b, c] = copies;
  const [shop, cutOff] = nodes;
  if (a === undefined || b === undefined || c === undefined || shop === undefined || cutOff === undefined)
    throw new Error();
  a.put("tags/A1", ["old"]);
  await world.until(() => copies.every((copy) => copy.get("tags/A1").kind === "value"));
  const process = world.processOf(cutOff);
  process.disconnect();
  a.put("tags/A1", ["old", "a"]);
  b.put("tags/A1", ["old", "b"]);
  for (const [copy, text] of [
    [a, "by a"],
    [b, "by b"],
  ] as const)
    for (const key of ["legal/A1", "note"]) copy.put(key, text);
  await world.run(30_000);
  expect([a.get("note"), c.get("note")]).toMatchObject([{ value: "by a" }, { value: "by b" }]);
  process.reconnect();
  const isEqual = (): boolean =>
    new Set(copies.map((copy) => JSON.stringify(copy.keys().map((key) => copy.get(key))))).size === 1;
  await world.until(isEqual, "all are equal", 15_000);
  expect(a.get("tags/A1")).toEqual({ kind: "value", value: ["a", "b", "old"] });
  expect(a.get("note")).toMatchObject({ kind: "value", value: "by b" });
  expect(a.get("legal/A1")).toMatchObject({
    kind: "conflict",
    conflict: { siblings: [{ value: "by a" }, { value: "by b" }] },
  });
  await world.run(20_000);
  const sinceMs = world.nowMs;
  await world.run(60_000);
  expect(world.sent("status.call", { sinceMs })).toEqual([]);
  await world.end(...nodes.toReversed());
});

test("a node that comes back without its memory has it from the others; one that ends tells them what it wrote last", async () => {
  const { world, nodes, copies } = await family();
  const changed: string[] = [];
  copies[1]?.onChange((keys) => changed.push(...keys));
  const ending = nodes[1];
  if (ending === undefined) throw new Error();
  copies[0]?.put("last", 1);
  await world.settle(ending.stop());
  expect([copies[1]?.get("last"), changed]).toEqual([{ kind: "value", value: 1 }, ["last"]]);
  const next = world.node({ path: "shop.a" });
  await world.up(next);
  const copy = replicas(next).open("tags", OPTIONS);
  copy.put("early", 2);
  await world.until(() => copy.unmet.length === 0 && copies[2]?.get("early").kind === "value");
  expect(copy.keys()).toEqual(["early", "last"]);
  await world.end(next, ...nodes.slice(2));
  await world.end(...nodes.slice(0, 1));
});

test("what a process writes that another one has replaced already, in a call that it finishes, an heir writes anew", async () => {
  const { world, nodes, copies } = await family();
  const [a, b, c] = copies;
  const [shop, older] = nodes;
  if (a === undefined || b === undefined || c === undefined || shop === undefined || older === undefined)
    throw new Error();
  a.put("tags/A1", ["x"]);
  await world.until(() => c.get("tags/A1").kind === "value");
  const finish = gate();
  older.serve(work, { finish: async () => (await finish.opened, a.put("tags/A1", ["late"]), a.put("note", "late")) });
  const call = shop.command("a", work.finish, undefined, { timeoutMs: 60_000 });
  await world.run(1_000);
  const newer = world.node({ path: "shop.a" });
  await newer.start();
  const next = replicas(newer).open("tags", OPTIONS);
  await world.until(() => next.unmet.length === 0);
  next.put("tags/A1", ["y"]);
  await world.run(1_000);
  finish.open();
  await world.settle(call);
  for (const copy of [next, b, c]) {
    await world.until(() => copy.get("note").kind === "value", "it has what came late", 30_000);
    expect(copy.get("tags/A1")).toEqual({ kind: "value", value: ["late", "y"] });
  }
  await world.settle(older.ended);
  await world.end(newer, ...nodes.slice(2), shop);
});

test("who ends before it has met all leaves what it wrote to another one; what nobody could be told is complained of", async () => {
  const { world, nodes, copies } = await family();
  const [shop, a, b, c] = nodes;
  if (shop === undefined || a === undefined || b === undefined || c === undefined) throw new Error();
  await world.run(1_000);
  world.kill(a);
  world.kill(c);
  const next = world.node({ path: "shop.a" });
  await world.up(next);
  const copy = replicas(next).open("tags", OPTIONS);
  copy.put("early", 1);
  await world.run(10_000);
  expect([copy.unmet, copies[1]?.get("early").kind]).toEqual([["shop.c"], "none"]);
  await world.end(next);
  expect(copies[1]?.get("early")).toEqual({ kind: "value", value: 1 });
  const warned = vi.spyOn(process, "emitWarning").mockReturnValue();
  copies[1]?.put("last", 1);
  await world.end(b);
  expect(String(warned.mock.lastCall?.[0])).toContain("what shop.b wrote last to the replica tags is lost");
  warned.mockRestore();
  await world.end(shop);
});

test("a copy larger than any message travels in parts", async () => {
  const { world, nodes, copies } = await family();
  const text = "x".repeat(50_000);
  for (let place = 0; place < 30; place += 1) copies[0]?.put(`text/${place}`, text);
  await world.until(() => copies.every((copy) => copy.keys("text/").length === 30));
  expect(copies[2]?.get("text/29")).toEqual({ kind: "value", value: text });
  await world.end(...nodes.toReversed());
});

test("a process whose clock was set back since the one before it goes on all the same", async () => {
  const { world, nodes, copies } = await family();
  const [, a] = nodes;
  if (a === undefined) throw new Error();
  copies[0]?.put("x", 1);
  await world.end(a);
  const before = vi.spyOn(world.clock, "wallNow").mockReturnValue(1_000);
  const next = world.node({ path: "shop.a" });
  await world.up(next);
  const copy = replicas(next).open("tags", OPTIONS);
  before.mockRestore();
  await world.until(() => copy.unmet.length === 0 && copy.get("x").kind === "value");
  copy.put("x", 2);
  await world.run(1_000);
  expect(copies[1]?.get("x")).toEqual({ kind: "value", value: 2 });
  await world.end(next, ...nodes.slice(2));
  await world.end(...nodes.slice(0, 1));
});

test("members are paths, this node's among them, and values plain data", async () => {
  const world = new World();
  const node = world.node({ path: "shop.a" });
  expect(() => replicas(node).open("tags", { members: ["shop.b"] })).toThrow("members must be with shop.a");
  expect(() => replicas(node).open("tags", { members: ["*"] })).toThrow("members");
  const copy = replicas(node).open("tags", { members: ["shop.a"] });
  expect(() => copy.put("x", () => {})).toThrow("value");
  copy.put("x", 1);
  expect(copy.get("x")).toEqual({ kind: "value", value: 1 });
});
