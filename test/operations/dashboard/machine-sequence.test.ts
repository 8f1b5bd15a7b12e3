/** The sequence diagram of users' machines in a real browser, and what the pages say of an event that had no effect. */
import { beforeAll, expect, test } from "vitest";
import { createMachine } from "xstate";
import { actorKind, actors, memoryActors } from "../../../src/actors.js";
import { liveActors } from "../../../src/actors/live/live.js";
import { liveKind, sendToActor } from "../../../src/app.js";
import { type Clock, createNode, machineAt, type Node, sendToNode, type StartContext } from "../../../src/index.js";
import { PATIENT } from "./shop.js";
import { Stage } from "./stage.js";

const stage = new Stage({ payloads: true });
const MARKUP = "<img src=x onerror=alert(1)>";
const DIAGRAM = "Sequence diagram";
const BAR = "shop.shipping.bar";
const [WAITER, KITCHEN, OVEN] = [`${BAR}.waiter`, `${BAR}.kitchen`, `${BAR}.oven`];

const burn = (): never => {
  throw new Error(`the oven is on fire ${MARKUP}`);
};
const guards = { hasFlour: () => false };
const kitchen = createMachine(
  {
    id: "kitchen",
    initial: "idle",
    states: {
      idle: { on: { cook: { target: "cooking", actions: sendToNode(WAITER, { type: "accepted" }) } } },
      cooking: { on: { bake: { guard: "hasFlour", target: "idle" } } },
    },
  },
  { guards },
);
const oven = createMachine({ id: "oven", initial: "cold", states: { cold: { on: { heat: { actions: burn } } } } });
const bill = createMachine(
  { id: "bill", initial: "open", states: { open: { on: { add: { guard: "hasFlour", target: "paid" } } }, paid: {} } },
  { guards },
);
const [bills, tables] = [actorKind("bill", bill), liveKind("table", bill)];
const waiter = createMachine({
  id: "waiter",
  initial: "free",
  on: {
    hurry: { actions: ["cook", "bake"].map((type) => sendToNode(KITCHEN, { type })) },
    charge: { actions: [sendToActor(bills, "b 1", { type: "add" }), sendToActor(tables, "t/1", { type: "wipe" })] },
  },
  states: {
    free: { on: { order: { target: "waiting", actions: sendToNode(KITCHEN, { type: "cook" }) } } },
    waiting: { on: { accepted: "serving" } },
    serving: {},
  },
});

async function startSupervisor(id: string, options: object): Promise<Node> {
  const node = createNode({ ...PATIENT, path: `shop.shipping.${id}`, transport: stage.transport, ...options });
  await stage.node("shop.shipping").startChild({ id, start: () => node });
  return node;
}

const send = (path: string, type: string) => machineAt(stage.client, path).send({ type, card: "4111" });
const heads = () => stage.page.locator(".heads a").allTextContents();
const arrows = () =>
  stage.page.evaluate<string[]>("[...document.querySelectorAll('li [role=img]')].map((arrow) => arrow.ariaLabel)");

async function crashOven(): Promise<void> {
  await machineAt(stage.client, OVEN).until("cold");
  await expect(send(OVEN, "heat")).rejects.toThrow("on fire");
}

beforeAll(async () => {
  const children = Object.entries({ waiter, kitchen, oven }).map(([id, machine]) => ({ id, machine }));
  const supervision = { childIntensity: 1, cooldownMs: 600_000, backoff: { baseMs: 20 } };
  const bar = await startSupervisor("bar", { children, supervision, revealPayloads: true });
  await actors(bar).host([bills], { state: memoryActors() });
  await actors(bar).of(bills).create("b 1");
  await liveActors(bar).of(tables).start("t/1");
  await send(WAITER, "order");
  await machineAt(stage.client, WAITER).until("serving");
  await send(WAITER, "hurry");
  await send(WAITER, "charge");
  await crashOven();
  await crashOven();
});

test("it draws what happened before anyone looked, each event from its sender and after its cause", async () => {
  await stage.open("tree");
  await stage.press(stage.page.getByRole("link", { name: DIAGRAM }));
  await expect.poll(heads).toEqual([KITCHEN, OVEN, WAITER, "bill/b 1", "table/t/1"]);
  expect((await arrows()).filter((label) => /^(?:order|cook|accepted)/.test(label))).toEqual([
    `order from code in ${stage.client.path} to ${WAITER}, then in waiting`,
    `cook from ${WAITER} to ${KITCHEN}, then in cooking`,
    `accepted from ${KITCHEN} to ${WAITER}, then in serving`,
    `cook from ${WAITER} to ${KITCHEN}, then in cooking`,
  ]);
  await stage.sees(/\d\d:\d\d:\d\d\.\d{3}\s+cook\s+Ignored: no transition in state cooking/, DIAGRAM);
  await stage.sees(/bake\s+Ignored: refused by the guard hasFlour in state cooking/, DIAGRAM);
  await expect.poll(arrows).toContain(`add from ${WAITER} to bill/b 1, then in open`);
  await expect.poll(arrows).toContain(`wipe from ${WAITER} to table/t/1, then in open`);
  await stage.sees(/add\s+Ignored: refused by the guard hasFlour in state open/, DIAGRAM);
  expect(await stage.page.locator(".gap").count()).toBe(0);
  await stage.look("machine-sequence");
  await stage.look("machine-sequence-light", "light");
});

test("it has each crash of a machine that rests, and links to the machine's page", async () => {
  await stage.open(`sequence/${OVEN}?show=problems`);
  const crashes = stage.page.getByRole("link", { name: `Crashed in cold: the oven is on fire ${MARKUP}` });
  await expect.poll(() => crashes.count()).toBe(2);
  expect(await heads()).toEqual([OVEN]);
  await stage.sees("crashed in cold", DIAGRAM);
  await stage.look("machine-sequence-crashes");
  await stage.press(crashes.last());
  await stage.sees("The state machine crashed on heat in cold");
});

test("a machine's own diagram has the events that it got and sent", async () => {
  await stage.open(`machine/${KITCHEN}`);
  await stage.press(stage.page.getByRole("link", { name: DIAGRAM }));
  await expect.poll(heads).toEqual([KITCHEN, WAITER]);
  expect((await arrows()).map((label) => label.split(" ")[0])).toEqual(["(start)", "cook", "accepted", "cook", "bake"]);
});

test("it sends no payload to the browser", async () => {
  await stage.open("tree");
  const answer = stage.page.waitForResponse(/read=machineSequence/);
  await stage.open("sequence");
  expect(await (await answer).text()).not.toContain('4111"');
});

test("the pages list each event with its time, its sender and why it was ignored", async () => {
  await stage.open(`machine/${KITCHEN}`);
  await stage.sees(/\.\d{3}\s+bake\s+\(ignored\)\s+refused by the guard hasFlour.*bar\.waiter/s, "Recent events");
  await stage.sees(/cook\s+\(ignored\)\s+no transition in state cooking/, "Recent events");
  await stage.look("machine-events", "dark", "Recent events");
  await stage.open(`machine/${WAITER}`);
  await stage.sees(/order.*code in shop\._clients/s, "Recent events");
  await stage.open("live-actor/t%2F1?kind=table");
  await stage.sees(/\.\d{3}\s+wipe\s+\(ignored\)\s+no transition in state open.*bar\.waiter/s, "Recent events");
  await stage.open("actor/b%201?kind=bill");
  await stage.sees(/\.\d{3}\s+add\s+\(ignored\)\s+refused by the guard hasFlour.*bar\.waiter/s, "Recent events");
  await stage.look("actor-events");
  await stage.press(stage.page.getByRole("link", { name: DIAGRAM }));
  await expect.poll(heads).toEqual([WAITER, "bill/b 1"]);
});

test("a machine that rests after a crash is listed and counted as crashed", async () => {
  await stage.open("machines");
  await stage.page.reload();
  await stage.sees(/bar\.oven\s+oven\s+Error\s+the oven is on fire/, "Machine nodes");
  await stage.sees(/oven\s+\(crashed\): 1/, "Machine nodes by state");
  await stage.open(`node/${OVEN}`);
  await expect.poll(() => stage.page.locator(".machine-chart .bad").count()).toBe(1);
  await stage.open(`tree/${BAR}`);
  await stage.look("tree-with-crash");
});

test("a machine that cannot be read any more is not shown as active", async () => {
  const node = await startSupervisor("gone", { machine: kitchen });
  await stage.open(`machine/${node.path}`);
  await stage.sees(/Active\s+idle/);
  await stage.node("shop.shipping").terminateChild("gone");
  await stage.sees(/Unknown\s+idle.*Stale since/s);
  expect(await stage.page.locator(".machine-chart .active").count()).toBe(0);
});

test("the nodes below one that does not answer are unknown, and so are their events", async () => {
  let isOpen = true;
  const node = await startSupervisor("shut", { children: [{ id: "cook", machine: kitchen }], authorize: () => isOpen });
  await stage.open(`tree/${node.path}`);
  await stage.sees(/cook\s+Synchronized\s+idle/);
  isOpen = false;
  await node.startChild({ id: "news", machine: oven });
  await stage.sees(/cook\s+Unknown.*shut does not answer/s);
  await stage.open(`sequence/${node.path}`);
  await stage.sees(`The events of ${node.path}.cook are unknown`, DIAGRAM);
  expect(await arrows()).toEqual([]);
  await stage.checkAccessibility();
  await stage.node("shop.shipping").terminateChild("shut");
});

test("a clock that is behind does not put an effect before its cause", async () => {
  const real = stage.client.clock;
  const clock: Clock = {
    now: () => real.now(),
    wallNow: () => real.wallNow() - 60_000,
    setTimeout: (callback, delayMs) => real.setTimeout(callback, delayMs),
    clearTimeout: (timer) => real.clearTimeout(timer),
    defer: (callback) => real.defer(callback),
  };
  const late = await startSupervisor("late", { machine: bill, clock });
  const machine = createMachine({ on: { ring: { actions: sendToNode(late.path, { type: "add" }) } } });
  const bell = await startSupervisor("bell", { machine });
  await send(bell.path, "ring");
  await stage.open(`sequence/${bell.path}`);
  // The observer learns of a new node a little later, and may have drawn the other one first.
  await stage.sees(/\bring\b/, DIAGRAM);
  await stage.sees(/The clock of shop.shipping.late is about [\d,]{6} ms behind/, DIAGRAM);
  expect((await arrows()).map((label) => label.split(" ")[0])).toEqual(["(start)", "ring", "add"]);
});

test("it counts missing steps in place, and says how many machines it leaves out", async () => {
  const start = ({ path, transport }: StartContext) =>
    createNode({ ...PATIENT, path, transport, machine: kitchen, machineOptions: { historyMax: 3 } });
  await startSupervisor("many", { children: Array.from({ length: 30 }, (_, place) => ({ id: `k${place}`, start })) });
  for (let count = 0; count < 9; count++) await send("shop.shipping.many.k7", "ping");
  await stage.open("sequence/shop.shipping.many");
  await stage.sees(/7 steps of shop.shipping.many.k7 missing\s+[\d:.]+\s+ping/, DIAGRAM);
  await stage.sees("Machines left out: 18.", DIAGRAM);
  expect(await heads()).toHaveLength(12);
  await stage.look("machine-sequence-many");
  await stage.open("sequence/shop.shipping.many.k7");
  await stage.sees(/Machines elsewhere that were not read: \d+/, DIAGRAM);
});

test("a node's screen names the sender of each one-way event", async () => {
  const card = `Messages of ${KITCHEN}`;
  await stage.open(`node/${KITCHEN}`);
  await stage.sees(/Nothing yet|\d\.\d{3}/, card);
  await send(WAITER, "hurry");
  await stage.sees(`cook, bake from ${WAITER} for ${KITCHEN}`, card);
  const arrow = stage.page.getByLabel(`cook, bake from ${WAITER}`).last();
  expect(await arrow.getAttribute("class")).toBe("down active");
});
