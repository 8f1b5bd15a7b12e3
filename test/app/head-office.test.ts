/** An application whose root has sites as children. */
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { actors } from "../../src/actors/cluster/actors.js";
import { memoryActors } from "../../src/actors/state/memory.js";
import { startApp } from "../../src/app.js";
import { stores } from "../../src/coordination/store/store.js";
import { createNode, type Node, nodeChildren } from "../../src/index.js";
import { testApp } from "../../src/testing/index.js";
import { Fleet as Nodes } from "../tree/node/fleet-kit.js";
import { Fleet, runTasks } from "./fleet.js";
import { counter, double, failureOf, recorder } from "./shop.js";

const GUIDE = "see docs/guides/sites.md";

function startSite({ world }: Fleet, id: string): Node {
  return world.process(id, (here) => createNode({ path: `shop.${id}`, ...here, autonomous: true, logger: "silent" }));
}

it.each(["kill", "stop"])("continues documents and reported state after a %s of the root's replica", async (end) => {
  const fleet = new Fleet();
  const elected: Node[] = [];
  const heard: unknown[] = [];
  let price = 40;
  fleet.root = {
    children: [{ id: "oslo" }, { id: "never" }],
    acceptJoining: false,
    confine: (id) => ({ owns: [`sites/${id}/*`] }),
    extend(root) {
      root.onStart("elected", () => void elected.push(root));
      root.synchronize((id) => (id === "oslo" ? price : undefined));
      root.on("child.reported", ({ id, data }) => void (id === "oslo" && heard.push(data)));
    },
  };
  const [first, second] = await fleet.startThree();
  const site = startSite(fleet, "oslo");
  site.on("sync.received", ({ document }) => site.setReported(document));
  await fleet.world.run(5_000);
  expect([heard, elected.length]).toEqual([[40], 1]);

  price = 45;
  if (end === "kill") first.host.kill();
  else void first.app.stop();
  await fleet.world.run(30_000);
  expect([heard.at(-1), elected.length, elected[1]?.child("oslo")?.reported]).toEqual([45, 2, 45]);
  await fleet.within(1_000, runTasks(second));
  await fleet.within(1_000, stores(site).put("sites/oslo/open", true));
  await expect(fleet.within(1_000, stores(site).put("prices", 0))).rejects.toThrow("shop.oslo may not write");
});

it("keeps a runner that has joined a machine of the root through a deploy", async () => {
  const fleet = new Fleet();
  const statuses: unknown[] = [];
  const machine = createMachine({
    invoke: { src: nodeChildren },
    on: { "node.child": { actions: ({ event }) => void statuses.push(event["status"]) } },
  });
  fleet.root = { children: [{ id: "hosts", machine }] };
  const [first] = await fleet.startThree();
  const runner = fleet.world.process("h1", (here) => createNode({ path: "shop.hosts.h1", ...here, logger: "silent" }));
  await fleet.within(5_000, runner.until("SYNCHRONIZED"));
  await fleet.within(30_000, first.app.stop());
  await fleet.world.run(30_000);
  expect([runner.state, statuses]).toEqual(["SYNCHRONIZED", ["up", "up"]]);
});

it.each([
  {},
  { recoveryTimeoutMs: 5_000, thresholds: { failed: { count: 1 } } },
  { initTimeoutMs: 1, thresholds: { failed: { count: Number.MAX_SAFE_INTEGER } } },
])("serves at once, and keeps its root, while declared sites are missing: %j", async (options) => {
  const fleet = new Fleet();
  const roots: Node[] = [];
  const states: string[] = [];
  const extend = (root: Node): void => {
    roots.push(root);
    root.on("state.changed", ({ state }) => void states.push(state));
  };
  fleet.root = { ...options, children: [{ id: "oslo" }, { id: "never" }], extend };
  const startedAtMs = fleet.world.clock.now();
  const replica = await fleet.start();
  await fleet.within(1_000, runTasks(replica));
  expect(fleet.world.clock.now() - startedAtMs).toBeLessThan(5_000);

  await roots[0]?.startChild({ id: "later" });
  for (const id of ["oslo", "later"]) startSite(fleet, id);
  await fleet.world.run(5_000);
  for (const id of ["oslo", "later"]) fleet.world.host(id).kill();
  await fleet.world.run(120_000);
  await fleet.within(1_000, runTasks(replica));
  expect([roots.length, states, replica.app.health.ready]).toEqual([1, ["CONNECTING", "DEGRADED"], true]);
  expect(roots[0]?.children().map(({ link }) => link)).toEqual(["alive", "dead", "absent", "dead"]);
});

it("stops a running replica whose extend throws for a later root", async () => {
  const fleet = new Fleet();
  let isBroken = false;
  fleet.root = { extend: () => void (isBroken && JSON.parse("{")) };
  const [first] = await fleet.startThree();
  isBroken = true;
  first.host.pause();
  await fleet.world.run(20_000);
  first.host.resume();
  expect(await fleet.within(60_000, first.app.ended)).toBe("failed");
  expect(fleet.log.warnings.find(({ event }) => event === "app.failed")?.message).toContain("parts.root.extend");
});

const starters = [
  ["startApp", (options: object) => startApp({ name: "shop", storage: "memory", logger: "silent", ...options })],
  ["testApp", (options: object) => testApp({ name: "shop", logger: "silent", ...options })],
] as const;

it.each(starters)("%s extends only the root that runs, and serves without its sites", async (_, start) => {
  const roots: Node[] = [];
  const root = { children: [{ id: "never" }], extend: (node: Node) => roots.push(node) };
  await using app = await start({ tasks: double.handler(({ input }) => 2 * input), parts: { root } });
  expect(await (await app.tasks.create(double, 2)).result).toBe(4);
  expect([roots.map(({ state }) => state), app.health.ready]).toEqual([["DEGRADED"], true]);
});

it.each(starters)("%s rejects with the error that extend has thrown, and stops that root", async (_, start) => {
  const cause = new Error("no registry");
  const roots: Node[] = [];
  const extend = (root: Node): never => {
    roots.push(root);
    throw cause;
  };
  expect(await failureOf(start({ parts: { root: { extend } } }))).toMatchObject({
    code: "INVALID_OPTION",
    message: "parts.root.extend must be a function that does not throw, but it threw: no registry",
    cause,
  });
  expect(await roots[0]?.ended).toBe("stopped");
});

it("logs the rejection of an async extend", async () => {
  const { logger, warnings } = recorder();
  const root = { extend: () => Promise.reject(new Error("no registry")) };
  await using _ = await starters[0][1]({ logger, parts: { root } });
  expect(warnings.map(({ message }) => message)).toEqual([expect.stringContaining("parts.root.extend")]);
});

it("rejects a parts.root.extend that is no function", async () => {
  const error = await failureOf(starters[0][1]({ parts: { root: { extend: 5 as never } } }));
  expect(error).toMatchObject({ code: "INVALID_OPTION", option: "parts.root.extend" });
});

it.each([
  ["autonomous", { autonomous: true }],
  ["parts.autonomous", { parts: { autonomous: true } }],
  ["parts.node.autonomous", { parts: { node: { autonomous: true } } }],
  ["parts.root.autonomous", { parts: { root: { autonomous: true } } }],
])("points from %s to the guide", async (option, options) => {
  const error = await failureOf(starters[0][1](options));
  expect(error).toMatchObject({ code: "INVALID_OPTION", option, message: expect.stringContaining(GUIDE) });
});

it.each([true, false])("points to the guide if actors lack their root, with autonomous: %s", async (autonomous) => {
  const nodes = new Nodes();
  const { logger, warnings } = recorder();
  const site = nodes.node("hq.oslo", { autonomous, logger });
  await nodes.run();
  const wait = { timeoutMs: 30_000 };
  const attempts = [
    actors(site).host([counter], { state: memoryActors(), ...wait }),
    actors(site).of(counter).create("c", wait),
    actors(site).kinds(wait),
  ];
  const errors = await nodes.settle(Promise.all(attempts.map((attempt) => attempt.then(() => "done", String))));
  expect(errors.map((error) => error.includes(GUIDE))).toEqual([autonomous, autonomous, autonomous]);
  expect(warnings.filter(({ message }) => message.includes(GUIDE))).toHaveLength(autonomous ? 1 : 0);
});
