/** How troubles and machines' states reach the rows, the list of problems, `explain` and the metrics. */
import { expect, test } from "vitest";
import { createMachine } from "xstate";
import { findingsOf } from "../../../src/cli/doctor/finding.js";
import { machineAt, type Node, type Telemetry } from "../../../src/index.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { checkNodes } from "../../../src/operations/observe/problems/nodes.js";
import { prometheusMetrics } from "../../../src/prometheus.js";
import { decodeExtras, type ViewEntry } from "../../../src/tree/protocol/view.js";
import { SEQUENCE, type SequencePage } from "../../../src/tree/protocol/sequence.js";
import { World } from "../../tree/node/kit.js";
import { machineNode } from "../../tree/node/machine-nodes.js";

const SHOWN_MS = 5_000;
const HEARTBEAT_MAX_MS = 2_000;

const feed = createMachine({ initial: "online", states: { online: { on: { lost: "offline" } }, offline: {} } });

async function stage(telemetry?: Telemetry) {
  const world = new World();
  const add = (path: string): Node => machineNode(world, { path, machine: feed, ...(telemetry && { telemetry }) });
  const [shop, venue, quote] = [add("shop"), add("shop.venue"), add("shop.venue.btc")];
  await world.up(shop, venue, quote);
  const doctor = async (): Promise<readonly string[]> => {
    const report = checkNodes(await world.settle(shop.tree("shop")), [], 0);
    return findingsOf(report).map(({ status, found }) => `${status} ${found}`);
  };
  return { world, add, shop, venue, quote, doctor };
}

test("doctor warns of each trouble, also of the root's, until it is over", async () => {
  const { world, shop, quote, doctor } = await stage();
  quote.setTrouble("cannot reach wss://ada:hunter2@exchange.example");
  shop.setTrouble("no plan");
  await world.run(SHOWN_MS);
  expect(await doctor()).toEqual([
    "warn Root shop has a trouble: no plan",
    "warn Child shop.venue.btc has a trouble: cannot reach wss://***@exchange.example",
  ]);
  quote.setTrouble(null);
  shop.setTrouble(null);
  await world.run(SHOWN_MS);
  expect(await doctor()).toEqual(["ok 3 of 3 nodes are SYNCHRONIZED"]);
});

test("many troubles are counted, those near the root are named first, and they hide no other problem", async () => {
  const { world, add, shop, doctor } = await stage();
  const nodes = [...Array.from({ length: 8 }, (_, index) => add(`shop.venue.s${index}`)), add("shop.west")];
  await world.up(...nodes);
  for (const node of nodes) node.setTrouble("no quote");
  await world.settle(new Observer(shop).act("node.hold", { path: "shop.venue.s7" }, { who: "ada" }));
  await world.run(SHOWN_MS);
  expect(await doctor()).toEqual([
    "warn Child shop.venue.s7: held",
    "warn Child shop.west has a trouble: no quote",
    ...[0, 1, 2, 3].map((index) => `warn Child shop.venue.s${index} has a trouble: no quote`),
    "warn 4 more nodes have a trouble",
  ]);
});

test("explain and a node's detail have its trouble and its machine's state, and its ancestors name it", async () => {
  const { world, shop, quote } = await stage();
  await world.settle(machineAt(shop, quote.path).send({ type: "lost" }));
  quote.setTrouble("no quote");
  await world.run(SHOWN_MS);
  const observer = new Observer(shop);
  const line = "shop.venue.btc is SYNCHRONIZED (trouble); no quote; its machine is in the state offline";
  for (const id of [quote.path, "shop"]) {
    expect((await world.settle(observer.read("explain", { kind: "node", id }))).lines).toContain(line);
  }
  const { detail } = await world.settle(observer.read("node", { path: quote.path }));
  expect(detail).toMatchObject({ trouble: "no quote", machineState: "offline" });
});

test("gauges count the troubles of a process and of the whole tree, without their text", async () => {
  const metrics = prometheusMetrics();
  const { world, shop, quote } = await stage(metrics);
  const gauges = async () => (await world.settle(metrics.text())).match(/^fractal_tree_\w*troubled.*/gm)?.toSorted();
  const expected = (count: number): readonly string[] => [
    `fractal_tree_nodes_troubled{node="shop"} ${count}`,
    'fractal_tree_nodes_troubled{node="shop.venue"} 0',
    `fractal_tree_nodes_troubled{node="shop.venue.*"} ${count}`,
    `fractal_tree_root_troubled_nodes{node="shop"} ${2 * count}`,
  ];
  expect(await gauges()).toEqual(expected(0));
  shop.setTrouble("no plan");
  quote.setTrouble("no quote");
  await world.run(SHOWN_MS);
  expect(await gauges()).toEqual(expected(1));
  expect(await world.settle(metrics.text())).not.toMatch(/no plan|no quote/);
  shop.setTrouble(null);
  await world.settle(quote.stop());
  await world.run(SHOWN_MS);
  expect(await gauges()).toContain('fractal_tree_root_troubled_nodes{node="shop"} 0');
});

test("a machine's state costs no message of its own", async () => {
  const countMessages = async (next: string): Promise<number> => {
    const world = new World();
    const states = { one: { after: { 100: { target: next, reenter: true } } }, two: { after: { 100: "one" } } };
    const shop = machineNode(world, { path: "shop", children: [{ id: "a" }] });
    await world.up(shop, machineNode(world, { path: "shop.a", machine: createMachine({ initial: "one", states }) }));
    const question = { recording: "", after: 0, heartbeats: true };
    await world.settle(shop.call("shop.a", SEQUENCE, question));
    await world.run(20_000);
    return (await world.settle(shop.call<SequencePage>("shop.a", SEQUENCE, question))).events.length;
  };
  const inOneState = await countMessages("one");
  expect(inOneState).toBeGreaterThan(0);
  expect(await countMessages("two")).toBe(inOneState);
});

test.for(["in its parent's thread", "in another process"])(
  "the state of a machine that has long been idle %s shows within a heartbeat",
  async (where) => {
    const world = new World();
    const machine = createMachine({ initial: "one", states: { one: { after: { 300_000: "two" } }, two: {} } });
    const isLocal = where === "in its parent's thread";
    const shop = machineNode(world, { path: "shop", children: [isLocal ? { id: "a", machine } : { id: "a" }] });
    await world.up(shop, ...(isLocal ? [] : [machineNode(world, { path: "shop.a", machine })]));
    const stateNow = async () => (await world.settle(shop.tree("shop"))).at(-1)?.machineState;
    await world.run(290_000);
    expect(await stateNow()).toBe("one");
    await world.run(10_000 + HEARTBEAT_MAX_MS);
    expect(await stateNow()).toBe("two");
  },
);

test("a viewer ignores values of a wrong type at the end of an entry", () => {
  const entryWith = (...tail: readonly unknown[]) => [...Array.from({ length: 17 }), ...tail] as unknown as ViewEntry;
  expect(decodeExtras(entryWith("length", { a: 1 }, 7, -1))).toEqual({});
  expect(decodeExtras(entryWith(1, "idle", "", 2, "of a later release"))).toEqual({
    singleton: "standby",
    machineState: "idle",
    troubledBelow: 2,
  });
});
