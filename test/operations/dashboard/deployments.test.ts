/** A browser before the dashboard as it is deployed: in frameworks, behind a TLS proxy, on JetStream, and with wrong clocks. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { request, type RequestListener } from "node:http";
import { createServer } from "node:https";
import express from "express";
import Fastify from "fastify";
import { expect, onTestFinished, test } from "vitest";
import { createMachine } from "xstate";
import { actorKind, actors, memoryActors } from "../../../src/actors.js";
import { sendToActor, startApp } from "../../../src/app.js";
import { type Dashboard, dashboard, type DashboardOptions } from "../../../src/dashboard.js";
import { createNode, machineAt, type Node } from "../../../src/index.js";
import { listen } from "../../../src/operations/dashboard/listen.js";
import { tasks } from "../../../src/services.js";
import { sample } from "../../support/sample.js";
import { startNatsServer } from "../../support/servers/nats-server.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { freePort } from "../../support/ports.js";
import { requiredProgram } from "../../support/required-programs.js";
import { skewedClock } from "./club.js";
import { PATIENT } from "./shop.js";
import { Stage } from "./stage.js";
import { placeOrder, WEB_SHOP } from "./web-shop.js";

const stage = new Stage();
const RIGHTS = { allowActions: true, timeoutMs: PATIENCE_MS };

function boardWith(options: DashboardOptions = {}): Dashboard {
  const board = dashboard(stage.client, { ...RIGHTS, ...options });
  onTestFinished(() => board.close());
  return board;
}

async function served(handler: RequestListener): Promise<string> {
  const server = await listen(handler);
  onTestFinished(() => server.close());
  return server.url;
}

/** Uses the stream, a reading, an action, and the scripts that the page loads later. Returns the state of the task that it cancels. */
async function operate(link: string): Promise<string> {
  const { page } = stage;
  const { id, result } = await tasks(stage.client).create({ type: "email" });
  result.catch(() => {});
  await page.goto(link);
  await stage.sees("Healthy");
  const url = link.replace(/#.*/, "");
  await page.goto(`${url}#/task/${id}`);
  await stage.press(page.getByRole("button", { name: "Cancel", exact: true }));
  await stage.confirm();
  await page.goto(`${url}#/sequence`);
  await stage.sees("From the machines' recent histories");
  await page.goto("about:blank");
  return (await tasks(stage.client).explain(id)).state;
}

test.each(sample(["/admin/ops", "/admin/ops/"], 1))("an operator works at %s in a router of Express", async (path) => {
  const board = boardWith();
  const app = express().use(express.json()).use("/admin", express.Router().use("/ops", board));
  expect(await operate(board.link((await served(app)) + path))).toBe("cancelled");
});

test("an operator works in a plugin of Fastify", async () => {
  const board = boardWith();
  const app = Fastify({ forceCloseConnections: true });
  await app.register(async (admin) => void admin.all("/ops", board.fastify), { prefix: "/admin" });
  onTestFinished(() => app.close());
  expect(await operate(board.link(`${await app.listen({ host: "127.0.0.1", port: 0 })}/admin/ops`))).toBe("cancelled");
});

test("Fastify closes while a page is open", async () => {
  const board = boardWith();
  const app = Fastify();
  app.all("/ops", board.fastify);
  await stage.page.goto(board.link(`${await app.listen({ host: "127.0.0.1", port: 0 })}/ops`));
  await stage.sees("Healthy");
  await app.close();
  await expect.poll(() => stage.page.locator("main").innerText()).toContain("Stale since");
});

/** Ends TLS, and takes `/ops` off the path. Chromium resolves every name below `localhost` to the loopback address. */
async function startTlsProxy(port: number, target: string, keepsHost: boolean): Promise<void> {
  const args = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -subj /CN=ops.localhost";
  const pem = execFileSync(await requiredProgram("openssl"), args.split(" "), { stdio: "pipe" });
  const proxy = createServer({ key: pem, cert: pem }, (incoming, response) => {
    const headers = { ...incoming.headers, ...(!keepsHost && { host: new URL(target).host }) };
    const url = target + (incoming.url ?? "").replace(/^\/ops/, "/");
    const outgoing = request(url, { method: incoming.method, headers }, (answer) => {
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers));
    });
    response.on("close", () => outgoing.destroy());
    incoming.pipe(outgoing.on("error", () => response.destroy()));
  });
  onTestFinished(() => proxy.close().closeAllConnections());
  await once(proxy.listen(port, "127.0.0.1"), "listening");
  const session = await stage.page.context().newCDPSession(stage.page);
  await session.send("Security.setIgnoreCertificateErrors", { ignore: true });
}

test.each([true, false])("an operator works behind a TLS proxy in origins (it keeps Host: %s)", async (keepsHost) => {
  const port = await freePort();
  const origin = `https://ops.localhost:${port}`;
  const board = boardWith({ origins: [origin] });
  await startTlsProxy(port, await served(board), keepsHost);
  expect(await operate(board.link(`${origin}/ops`))).toBe("cancelled");
});

test("behind a TLS proxy that is not in origins, the page or its first action names the option", async () => {
  const board = boardWith();
  const target = await served(board);
  const keeping = await freePort();
  await startTlsProxy(keeping, target, true);
  const refused = await stage.page.goto(board.link(`https://ops.localhost:${keeping}/ops`));
  expect(await refused?.text()).toMatch(/the host 'ops\.localhost:\d+' is not allowed.*origins/);
  const rewriting = await freePort();
  await startTlsProxy(rewriting, target, false);
  await stage.page.goto(board.link(`https://ops.localhost:${rewriting}/ops`));
  await stage.sees("Healthy");
  await stage.page.goto(`https://ops.localhost:${rewriting}/ops#/node/shop.orders`);
  await stage.press(stage.page.getByRole("button", { name: "Drain", exact: true }));
  expect(await stage.confirm()).toMatch(/the origin 'https:.*' is not allowed.*origins/);
});

test("on JetStream, the pages show actors, tasks and runs, and a paused actor is resumed", async () => {
  const nats = await startNatsServer({ jetstream: true });
  onTestFinished(() => nats.stop());
  await using app = await startApp({ ...WEB_SHOP, storage: "jetstream", nats: nats.url });
  await Promise.all([placeOrder(app, "o-1", null), placeOrder(app, "o-2", "stock"), placeOrder(app, "o-3", "label")]);
  await using server = await dashboard(app.node, RIGHTS).listen();
  const { page } = stage;
  const click = (name: string): Promise<void> => stage.press(page.getByRole("link", { name, exact: true }).first());
  await page.goto(server.url);
  await stage.sees(/1 paused order actor/, "Needs attention");
  await stage.look("jetstream-overview");
  await click("soldOut 1");
  await click("o-2");
  await click("Run reserve");
  await stage.sees(/Run .*article A-7 is out of stock/s);
  for (const [screen, text] of Object.entries({ tasks: "printLabel", workflows: "reserve", sequence: "order/o-3" })) {
    await page.goto(server.url.replace(/#.*/, `#/${screen}`));
    await stage.sees(text);
    await stage.look(`jetstream-${screen}`);
    expect(await page.locator(".notice").allInnerTexts()).toEqual([]);
  }
  await page.goto(server.url);
  await click("1 paused order actor");
  await click("o-3");
  await stage.sees("the carrier does not know the postcode");
  await stage.look("jetstream-actor");
  await stage.press(page.getByRole("button", { name: "Resume", exact: true }));
  expect(await stage.confirm()).toMatch(/resumed/);
  await page.goto("about:blank");
});

async function startHost(id: string, skewMs: number, options: object = {}): Promise<Node> {
  const path = `shop.shipping.${id}`;
  const node = createNode({ ...PATIENT, path, transport: stage.transport, clock: skewedClock(skewMs), ...options });
  await stage.node("shop.shipping").startChild({ id, start: () => node });
  return node;
}

test("a durable actor on a host whose clock is behind is drawn after its sender", async () => {
  const bills = actorKind("bill", createMachine({ on: { add: { actions: () => {} } } }));
  await actors(await startHost("late", -60_000)).host([bills], { state: memoryActors() });
  await actors(stage.client).of(bills).create("1");
  const machine = createMachine({ on: { ring: { actions: sendToActor(bills, "1", { type: "add" }) } } });
  const bell = await startHost("bell", 0, { machine });
  await machineAt(stage.client, bell.path).send({ type: "ring" });
  await stage.open(`sequence/${bell.path}`);
  await stage.sees(/The clock of bill\/1 is about [\d,]{6} ms behind/, "Sequence diagram");
  await expect.poll(() => stage.page.locator("main ol").innerText()).toMatch(/ring.*add/s);
  await stage.look("sequence-late-host");
});

test("idle machines on a host whose clock is ahead do not push out one that has just stepped", async () => {
  const machine = createMachine({ on: { ring: { actions: () => {} } } });
  const start = ({ path }: { readonly path: string }): Node =>
    createNode({ ...PATIENT, path, transport: stage.transport, clock: skewedClock(600_000), machine });
  const idle = Array.from({ length: 30 }, (_, place) => ({ id: `idle-${place}`, start }));
  const hall = await startHost("hall", 0, { children: [...idle, { id: "door", machine }] });
  await hall.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
  await stage.open(`sequence/${hall.path}`);
  await expect
    .poll(async () => {
      await machineAt(stage.client, `${hall.path}.door`).send({ type: "ring" });
      return stage.page.locator("main").innerText();
    })
    .toMatch(/door.*ring/s);
});

test("ages are right in a browser whose clock is a week ahead", async () => {
  await tasks(stage.client).pause("fax");
  const page = await stage.page.context().browser()?.newPage();
  onTestFinished(() => page?.close());
  await page?.addInitScript("{ const { now } = Date; Date.now = () => now() + 7 * 86_400_000; }");
  await page?.goto(stage.mount().link(stage.url).replace("#/", "#/tasks"));
  const age = page?.locator('section[aria-label="Paused task types"] time');
  await expect.poll(() => age?.innerText()).toMatch(/ (?:ms|s|min)$/);
});
