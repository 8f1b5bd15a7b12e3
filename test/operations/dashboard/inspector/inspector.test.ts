/** The bridge to Stately's inspector in a real browser, whose frame runs Stately's own receiver; and the dashboard's sequence diagram. */
import type { Page } from "playwright-core";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { createMachine } from "xstate";
import { actorKind, actors, memoryActors } from "../../../../src/actors.js";
import { serveInspector } from "../../../../src/dashboard.js";
import type { InspectionEvent } from "../../../../src/operations/dashboard/inspector/actors.js";
import { createNode, machineAt, memoryTransport } from "../../../../src/index.js";
import { eventually } from "../../../support/eventually.js";
import { receivedBy, serveReceiver, startInspectCommand } from "./inspector-page.js";
import { order, sorter } from "../machine-examples.js";
import { Stage, TOKEN } from "../stage.js";

const stage = new Stage();

const receiver = await serveReceiver();
afterAll(() => receiver.close());

async function open(url: string): Promise<Page> {
  const page = await stage.page.context().newPage();
  onTestFinished(() => page.close());
  await page.goto(url);
  return page;
}

/** Waits until the frame has received such an event. */
function gets(page: Page, wanted: object): Promise<readonly InspectionEvent[]> {
  return eventually(async () => {
    const received = await receivedBy(page);
    expect(received).toContainEqual(like(wanted));
    return received;
  });
}

const like = (fields: object): unknown => expect.objectContaining(fields);

function startInspect(...args: readonly string[]): ReturnType<typeof startInspectCommand> {
  return startInspectCommand([
    "--tree",
    "shop",
    "--servers",
    stage.server.url,
    "--inspector-url",
    receiver.url,
    ...args,
  ]);
}

test("the command shows the nodes of another process, their messages and a restart, also to a late browser", async () => {
  const { cli, url } = await startInspect();
  const page = await open(url);
  await page.getByText(/^Nodes: 17$/).waitFor();
  const sessionId = "shop.billing.cards";
  await stage.client.call(sessionId, "echo", "hunter2");
  stage.node(sessionId).fail("no key");
  const story = [
    { type: "@xstate.actor", sessionId, parentId: "shop.billing", rootId: "shop" },
    { type: "@xstate.event", sourceId: "shop.billing", sessionId, event: like({ type: "COORD_COMMAND echo" }) },
    { sourceId: sessionId, event: like({ type: "COORD_ERROR", detail: "no key" }) },
    { sessionId: "shop.billing", event: like({ type: "children.changed" }), snapshot: like({ value: "DEGRADED" }) },
    { sessionId, event: like({ type: "COORD_INIT", kind: "init.open" }) },
  ];
  for (const each of story) await gets(page, each);
  const late = await open(url);
  for (const each of story) await gets(late, each);
  const all = await gets(late, { type: "@xstate.actor" });
  expect(createMachine(JSON.parse(all[0]?.["definition"] as string) as object).states).toHaveProperty("DEGRADED");
  expect(JSON.stringify(all)).not.toContain("hunter2");
  cli.child.kill("SIGTERM");
  expect(await cli.ended).toMatchObject({ code: 143, stderr: "" });
  await late.getByText("Not live").waitFor();
});

test("--actor shows only the chosen durable actors, and names one that does not exist yet", async () => {
  await actors(stage.node("shop.catalog")).host([actorKind("order", order)], { state: memoryActors() });
  const orders = actors(stage.client).of<typeof order>("order");
  for (const id of ["eu/1", "eu/2"]) await orders.create(id, { id });
  const page = await open((await startInspect("--actor", "order/eu/2", "--actor", "order/eu/3")).url);
  await page.getByText("Durable actors shown: 1 · there is no order eu/3").waitFor();
  await orders.create("eu/3", { id: "eu/3" });
  await orders.send("eu/2", { type: "pay", cents: 500 });
  await gets(page, { type: "@xstate.actor", sessionId: "actor:order/eu/3" });
  const all = await gets(page, { sessionId: "actor:order/eu/2", snapshot: like({ value: { paid: "packing" } }) });
  expect(JSON.stringify(all)).not.toMatch(/eu\/1|hunter2/);
});

test("a tree in memory is followed only while a browser is open", async () => {
  await using shop = createNode({ path: "shop", transport: memoryTransport() });
  await shop.start();
  const followTree = vi.spyOn(shop, "followTree");
  await using inspector = await serveInspector(shop, { inspectorUrl: receiver.url });
  expect(followTree).not.toHaveBeenCalled();
  const page = await open(inspector.url);
  await gets(page, { type: "@xstate.actor", snapshot: like({ value: "SYNCHRONIZED" }) });
  await page.close();
  await expect.poll(() => followTree.mock.lastCall?.[1]?.signal?.aborted).toBe(true);
});

test("users' machines appear as actors with their own charts, as nodes and as durable actors", async () => {
  const children = [{ id: "sorter", machine: sorter }];
  await using shop = createNode({ path: "shop", transport: memoryTransport(), children, revealPayloads: true });
  await shop.start();
  await actors(shop).host([actorKind("order", order)], { state: memoryActors() });
  const orders = actors(shop).of<typeof order>("order");
  await orders.create("o-1", { id: "o-1" });
  const payloads = { hide: ["password"] };
  await using inspector = await serveInspector(shop, { inspectorUrl: receiver.url, payloads });
  const page = await open(inspector.url);
  const [node, durable] = ["shop.sorter/machine", "actor:order/o-1"];
  await gets(page, { type: "@xstate.actor", sessionId: node, parentId: "shop.sorter" });
  await gets(page, { type: "@xstate.actor", sessionId: durable, snapshot: like({ value: "unpaid" }) });
  await machineAt(shop, "shop.sorter").send({ type: "start", speed: 2 });
  await orders.send("o-1", { type: "cancel" });
  const context = { speed: 2, password: "[hidden]" };
  const started = {
    sessionId: node,
    event: { type: "start", speed: 2 },
    snapshot: like({ value: "calibrating", context }),
  };
  await gets(page, { sessionId: durable, event: like({ type: "cancel" }), snapshot: like({ status: "done" }) });
  await gets(page, started);
  const late = await gets(await open(inspector.url), started);
  const { definition } = late.find(
    (each) => each.type === "@xstate.actor" && each.sessionId === node,
  ) as InspectionEvent;
  const drawn = createMachine(JSON.parse(definition as string) as object);
  expect(drawn.events).toEqual(sorter.events);
  expect(drawn.states["running"]?.states["belt"]?.initial.target[0]?.key).toBe("moving");
  expect(JSON.stringify(late.filter(({ sessionId }) => sessionId.includes("/")))).not.toContain("hunter2");
  await expect(serveInspector(shop, { durableActors: ["order/"] })).rejects.toThrow("durableActors must be");
});

test("its events need the token and its own origin, and only its page may have a frame", async () => {
  await using inspector = await serveInspector(stage.client, { token: TOKEN });
  const follow = async (headers = {}) => (await fetch(new URL("?follow=actors", inspector.url), { headers })).status;
  const policyOf = async (url: string) => (await fetch(url)).headers.get("content-security-policy");
  expect(await follow()).toBe(401);
  expect(await follow({ "x-dashboard-token": TOKEN, origin: "https://stately.ai" })).toBe(403);
  expect(await policyOf(inspector.url)).toBe(`${await policyOf(stage.url)}; frame-src https://stately.ai`);
  await expect(serveInspector(stage.client, { inspectorUrl: "javascript:1" })).rejects.toThrow("inspectorUrl must be");
});

test("a node's screen draws its messages without internet", async () => {
  const card = "Messages of shop.orders";
  await stage.page.bringToFront();
  await stage.open("node/shop.orders");
  await stage.sees(/Nothing yet|\d\.\d{3}/, card);
  await stage.client.call("shop.orders.eu-1", "echo", 1);
  await expect(stage.client.call("shop.orders.us-1", "refund", 1)).rejects.toThrow("refund");
  stage.node("shop.orders.eu-2").fail("the database is gone");
  await stage.sees(/COORD_COMMAND echo for eu-1.*COORD_ERROR the database is gone.*DEGRADED → SYNCHRONIZED/s, card);
  const arrow = stage.page.getByLabel("COORD_COMPLETE echo, from shop.orders.eu-1 to shop.orders").first();
  expect(await arrow.getAttribute("class")).toContain("up");
  const label = stage.page.getByText("COORD_ERROR refund UNKNOWN_COMMAND").last();
  expect(
    await label.evaluate<boolean, never>(
      (span: Record<"scrollWidth" | "clientWidth", number>) => span.scrollWidth > span.clientWidth,
    ),
  ).toBe(false);
  await stage.look("messages", "dark", card);
  await arrow.click();
  await stage.sees("callId");
});
