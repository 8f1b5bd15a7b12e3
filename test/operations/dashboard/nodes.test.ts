/** The frame of the dashboard and its screens of nodes, in a real browser. The tests go on where the last one left the tree. */
import { expect, test } from "vitest";
import { listen } from "../../../src/operations/dashboard/listen.js";
import { createNode } from "../../../src/index.js";
import { locks } from "../../../src/services.js";
import { PATIENT } from "./shop.js";
import { Stage, TOKEN } from "./stage.js";

const NEVER_MS = 1e9;
const MARKUP = '<img src=x onerror="alert(1)">';

const stage = new Stage();
const work = new AbortController();

const names = () => stage.page.locator("[role=row] a").allTextContents();
const button = (name: string) => stage.page.locator(`main button:text-is("${name}")`);
const litState = () => stage.page.locator(".statechart g.lit text").textContent();

async function press(keys: string): Promise<void> {
  for (const key of keys.split(" ")) await stage.page.keyboard.press(key);
}

function keepBusy(path: string, calls: number): void {
  for (let call = 0; call < calls; call++)
    stage
      .node("shop")
      .call(path, "export", null, { signal: work.signal, timeoutMs: 3_600_000 })
      .catch(() => {});
}

test("list and map follow load, restarts and failures", async () => {
  const { page, node } = stage;
  await stage.sees(/Healthy\s+17/);
  expect(page.url()).not.toContain(TOKEN);
  expect((await page.locator(".side nav").innerText()).replaceAll(/\s/g, "")).toBe(
    "Tree1Coordination2Tasks3Workstreams4Workflows5Incidents6Schedules7Machines8",
  );
  const leaves = (await stage.client.tree("shop")).filter(({ nodes }) => nodes === 1);
  const calls = leaves.flatMap(({ path }, place) => Array<string>(20 + ((place * 37) % 90)).fill(path));
  await Promise.all(calls.map((path) => node("shop").call(path, "echo", null)));
  keepBusy("shop.orders", 6);
  keepBusy("shop.catalog.images", 9);
  keepBusy("shop.billing.invoices", 2);
  node("shop.orders.eu-2").fail("the database refuses connections");
  node("shop.catalog.search").fail("its index is corrupt");
  await using payouts = createNode({
    ...PATIENT,
    path: "shop.billing.payouts",
    transport: stage.transport,
    backoff: { baseMs: NEVER_MS, maxMs: NEVER_MS },
  });
  await Promise.all([node("shop.billing").startChild({ id: "payouts", remote: true }), payouts.start()]);
  await payouts.until("SYNCHRONIZED");
  payouts.fail("the bank refuses our key");
  await stage.sees(/Impaired\s+1\s+Down\s+1\s+Restarts\s+2\s+Calls running\s+10\s+Calls queued\s+7/);
  expect(await page.locator(".map .bad title").textContent()).toContain("shop.billing.payouts");
  await stage.look("tree-without-machines");
});

test("filter, order and folds are in the link, and keys lead to a node", async () => {
  await stage.open("tree?show=busy&sort=queued");
  await expect.poll(names).toEqual(["shop.catalog.images", "shop.orders", "shop.billing.invoices"]);
  await press("1");
  await stage.sees("18 of 18");
  await press("j j ArrowLeft");
  await stage.sees("14 of 18");
  await press("/ e u Space ! u - 1");
  await expect.poll(names).toEqual(["shop.orders.eu-2"]);
  expect(stage.page.url()).toContain("#/tree?closed=shop.billing&q=eu+%21u-1");
  await press("Enter Enter");
  await expect.poll(() => stage.page.title()).toBe("shop.orders.eu-2 · fractal-tree");
});

test("a node shows its state, children, calls and events, and why commands wait", async () => {
  await using _ = await locks(stage.node("shop.orders")).acquire("stock/A1");
  await stage.open("node/shop.orders");
  await stage.sees("concurrency of 4 is used up by export", "Explanation");
  await stage.sees(/export\s+Queued\s+from shop/, "Calls in flight");
  await stage.sees(/eu-2\s+Synchronized/, "Children");
  await stage.sees("the database refuses connections", "Last events");
  expect(await litState()).toBe("Synchronized");
  await stage.sees(/Version\s+2.4.1\s+Process\s+\S+, pid \d+\s+Serves\s+echo, export, orders@1/, "Explanation");
  await stage.sees(/Lag\s+[\d.]+ m?s/);
  await stage.look("node", "light");
  work.abort();
  await stage.open("node/shop.billing");
  await expect.poll(litState).toBe("Degraded");
  await button("Recover").click();
  expect(await stage.confirm()).toBe("shop.billing: it has called its missing children again");
});

test("a command's form is made of its contract; the node's refusal is shown, and a hidden field is not", async () => {
  const { page } = stage;
  await stage.open("node/shop.orders.us-1");
  await stage.sees("shop.orders.us-1 is SYNCHRONIZED");
  await button("Call").click();
  await page.getByLabel("Operation").selectOption("orders@1.reserve");
  await page.getByLabel("delivery").selectOption({ label: "express" });
  await page.getByLabel("quantity").fill("3");
  const size = { width: 1280, height: 860 };
  await page.setViewportSize({ ...size, height: 400 });
  await page.getByLabel("sku").fill("B7");
  await press("Enter");
  await stage.sees(/must start with "A"/);
  expect((await page.locator("dialog .notice").boundingBox())?.y).toBeLessThan(350);
  await page.setViewportSize(size);
  await page.getByLabel("sku").fill("A7");
  await press("Enter");
  const result: unknown = JSON.parse(await page.locator("dialog pre").innerText());
  expect(result).toEqual({ sku: "A7", quantity: 3, delivery: "express", password: "[hidden]" });
  await stage.look("command");
  await press("Escape");
});

test("actions take effect, and stand among the incidents with who took them", async () => {
  const before = stage.node("shop.orders.us-1");
  await button("Hold").click();
  await stage.page.getByLabel("Reason").fill("moving its database");
  await stage.confirm();
  await stage.sees(/held .*ada.*moving its database/, "Explanation");
  for (const name of ["Release", "Drain", "Restart"]) {
    await button(name).click();
    expect(await stage.confirm()).toMatch(/^shop\.orders\.us-1: /);
  }
  expect(stage.node("shop.orders.us-1").boot).not.toBe(before.boot);
  await stage.open("incidents");
  await stage.sees(/Action\s+shop\.orders\.us-1\s+.*moving its database.*\s+ada/);
  await stage.look("incidents");
  await stage.open("incidents?path=shop.catalog&q=corrupt");
  await stage.sees(/^(?!.*shop\.orders).*corrupt/s);
  await stage.page.locator(".incidents circle").last().click();
  await stage.sees(/at shop\.catalog\.search, .*its index is corrupt/);
});

test("of many nodes only those in sight are drawn, those that leave go, and markup is text", async () => {
  const alike = { ...PATIENT, transport: stage.transport, version: MARKUP };
  const many = Array.from({ length: 60 }, (_, at) => createNode({ ...alike, path: `shop.shipping.labels.n${at}` }));
  await Promise.all([stage.open("tree/shop.shipping.labels"), ...many.map((each) => each.start())]);
  await stage.sees("61 of 61");
  await stage.sees(MARKUP);
  await press("j G");
  await expect.poll(async () => (await names()).slice(-2)).toEqual(["n58", "n59"]);
  expect((await names()).length).toBeLessThan(30);
  await stage.page.locator(".map rect").last().click(); // a square for two
  await stage.sees(/^shop\.shipping\.labels\.n5[89]\n/);
  await stage.open("tree/shop.shipping.labels");
  await Promise.all(many.map((each) => each.stop()));
  await expect.poll(names).toEqual(["labels"]);
});

test("a page of another origin is refused, even with the token", async () => {
  await using foreign = await listen((_, response) => response.end("a foreign page"));
  const { page, url } = stage;
  await page.goto(foreign.url);
  const init = JSON.stringify({ headers: { "x-dashboard-token": TOKEN } });
  await expect(page.evaluate(`fetch("${url}?read=incidents", ${init})`)).rejects.toThrow("Failed to fetch");
  await page.setContent(`<form method="post" action="${url}?act=node.drain"><button>Win</button></form>`);
  await page.click("button");
  await page.getByText(`the origin '${foreign.url}' is not allowed`).waitFor();
});

test("with a trailing slash, too, it says when its server is gone, asks for a new token, and offers only what is allowed", async () => {
  const { page } = stage;
  await page.goto(`${stage.url}/#/node/shop.orders`);
  await button("Drain").waitFor();
  await stage.sees("Synchronized");
  stage.mount().close();
  await stage.sees(/Stale since \d/);
  await stage.checkAccessibility();
  stage.mount({ token: `another-${TOKEN}`, allowActions: false });
  await stage.sees("No access");
  await stage.checkAccessibility();
  await page.getByLabel("paste the token").fill(`another-${TOKEN}`);
  await stage.sees(/^shop\.orders\n.*Last events/s);
  expect(await button("Drain").count()).toBe(0);
});

test("the theme is switched by a key, and kept", async () => {
  await press("t 1");
  await stage.page.reload();
  await stage.sees("Healthy");
  expect(await stage.page.evaluate("getComputedStyle(document.body).colorScheme")).toBe("light");
});

test("? lists the keys", async () => {
  await press("?");
  expect(await stage.page.locator("dialog").innerText()).toContain("Go to a screen");
  await stage.checkAccessibility();
  await press("Escape");
  await stage.page.locator("dialog").waitFor({ state: "detached" });
});

test("the tree is marked as stale while NATS is down, and is live again after it", async () => {
  await stage.server.kill();
  await stage.sees(/Stale since \d.*Healthy/s);
  await stage.server.restart();
  await stage.sees(/^shop\n/);
  expect(await stage.page.locator(".presence").innerText()).toMatch(/^Live\s+ada · read-only/);
});
