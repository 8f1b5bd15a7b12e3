/** Nodes in the model of dashboard and terminal: readings, explanations, and the record of every action. */
import { expect, test } from "vitest";
import { pool } from "../../../src/index.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { nodeProblems } from "../../../src/operations/observe/problems/nodes.js";
import { locks, tasks } from "../../../src/services.js";
import { operatedTree } from "../../inspection/operated-tree.js";
import { hostedTree } from "../../coordination/kit.js";

const ADA = { who: "ada" };

async function stage(...changes: Parameters<typeof operatedTree>) {
  const tree = await operatedTree(...changes);
  return { ...tree, observer: new Observer(tree.web) };
}

test("explains a node by what fills it, what it waits for and who holds it", async () => {
  const { world, shop, observer, act } = await stage({ a: { concurrency: 1 } });
  for (const target of ["a", "a", "a.x"]) void shop.tryCommand(target, "forever");
  const explain = async () =>
    (await world.settle(observer.read("explain", { kind: "node", id: "shop.a" }))).lines.join("\n");
  expect(await explain()).toMatch(/used up by forever from shop\nit waits for answers to forever for shop\.a\.x/);
  await act("hold", "shop.a");
  expect(await explain()).toContain("it is held by ada (test)");
});

test("an explanation counts what it does not list", async () => {
  const { world, b, observer } = await stage({ b: { thresholds: { failed: { count: 100 } } } });
  for (let n = 0; n < 25; n++) await b.startChild({ id: `c${n}`, remote: true });
  const { lines } = await world.settle(observer.read("explain", { kind: "node", id: "shop.b" }));
  expect(lines).toContain("5 more nodes below it are unhealthy");
});

test("says why a node cannot be read, and offers for a pool what its members serve", async () => {
  const { world, b, commands, observer } = await stage({ shop: { children: [pool("p")] } });
  await world.up(world.node({ path: "shop.p.m", commands }));
  expect((await world.settle(observer.read("node", { path: "shop.p" }))).detail?.operations).toHaveLength(2);
  world.kill(b);
  expect(await world.settle(observer.read("node", { path: "shop.b" }))).toEqual({
    detail: null,
    unseen: expect.stringContaining("shop.b") as string,
  });
});

test("records each action once, refused ones too, and never an input", async () => {
  const commands = {
    echo: (input: unknown) => input,
    fail: (input: unknown) => Promise.reject(new Error(String(input))),
  };
  const { world, observer, incidents } = await stage({
    b: { commands, authorize: ({ name }) => name !== "ft.node.drain" },
  });
  const path = "shop.b";
  const command = (name: string) => world.settle(observer.act("node.command", { path, name, input: "secret" }, ADA));
  expect((await command("echo")).result).toEqual({ kind: "withheld" });
  await expect(command("fail")).rejects.toThrow("secret");
  await expect(command("ft.node.hold")).rejects.toThrow("a command of the application");
  await world.failure(observer.act("node.drain", { path }, ADA));
  await world.failure(observer.act("node.release", { path }, ADA));
  await world.settle(observer.act("node.hold", { path }, ADA));
  const texts = (await incidents()).filter(({ by }) => by === "ada").map(({ text }) => text);
  expect(texts.map((text) => text.includes("did not succeed"))).toEqual([false, true, true, true, true, false]);
  expect(texts.join()).not.toContain("secret");
});

test("says so when an action has happened but could not be recorded", async () => {
  const { world, observer } = await stage({ shop: { authorize: ({ name }) => name !== "ft.node.record" } });
  const { effect } = await world.settle(observer.act("node.command", { path: "shop.b", name: "count" }, ADA));
  expect(effect).toMatch(/completed count; it could not be recorded: .*authorize/);
});

test("services go on at a held root and a held node, and actions on them are recorded", async () => {
  const { world, a, b } = await hostedTree();
  const observer = new Observer(world.client());
  for (const path of ["shop", "shop.b"]) await world.settle(observer.act("node.hold", { path }, ADA));
  const lock = await world.settle(locks(a).acquire("stock"));
  const next = locks(b).acquire("stock");
  await world.run(100);
  await world.settle(Promise.all([lock.release(), next]), 1_000);
  const { id } = await world.settle(tasks(a).create({ type: "paint" }));
  await world.settle(observer.act("task.cancel", { id }, ADA));
  expect((await world.settle(observer.read("incidents", {}))).at(-1)).toMatchObject({
    by: "ada",
    text: `task.cancel ${id}: task ${id} is cancelled`,
  });
});

test.for(["a".repeat(300), "\ud800"])("no name of a person keeps an action from the record (%#)", async (who) => {
  const { world, observer, incidents } = await stage();
  await world.settle(observer.act("node.command", { path: "shop.b", name: "count" }, { who }));
  expect((await incidents()).at(-1)?.kind).toBe("action");
});

test("an action that arrives after the close has no effect", async () => {
  const { world, a } = await hostedTree();
  const { id } = await world.settle(tasks(a).create({ type: "paint" }));
  await world.failure(new Observer(a, { signal: AbortSignal.abort() }).act("task.cancel", { id }, ADA));
  await world.run(100);
  expect((await world.settle(tasks(a).explain(id))).state).toBe("waiting");
});

test.for([
  ["the parent", true, false],
  ["the node", false, true],
  ["neither", false, false],
] as const)("shows a reported state only as a payload, if %s reveals it", async ([, atParent, atNode]) => {
  const { world, observer } = await stage({ b: { revealPayloads: atParent } });
  const site = world.node({ path: "shop.b.site", autonomous: true, revealPayloads: atNode });
  site.setReported({ alarm: "freezer", pin: 1234 });
  await world.up(site);
  const explain = (payloads: false | { hide: string[] }) =>
    world.settle(observer.read("explain", { kind: "node", id: site.path }, { payloads }));
  const shown = { kind: "shown", value: { alarm: "freezer", pin: "[hidden]" } };
  expect((await explain({ hide: ["pin"] })).reported?.value).toEqual(atParent || atNode ? shown : null);
  expect(JSON.stringify(await explain(false))).not.toContain("freezer");
});

test.for(["kill", "stop"])("shows an autonomous node as missing after a %s, with its last state", async (end) => {
  const { world, web, observer } = await stage({ b: { revealPayloads: true } });
  const site = world.node({ path: "shop.b.site", autonomous: true });
  site.setReported("freezer warm");
  await world.up(site);
  await world.run(1_000);
  if (end === "kill") world.kill(site);
  else await world.settle(site.stop());
  await world.run(365_000);
  const explained = await world.settle(observer.read("explain", { kind: "node", id: site.path }, { payloads: true }));
  expect(explained.lines[0]).toContain("missing, last heard 6 min ago");
  expect(explained.reported?.value).toEqual({ kind: "shown", value: "freezer warm" });
  expect(nodeProblems(await world.settle(web.tree("shop")), [], 0)).toMatchObject([{ link: ["node", site.path] }]);
});
