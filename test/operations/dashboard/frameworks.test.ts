/** The dashboard inside real web frameworks, and request bodies that are too large. */
import { once } from "node:events";
import { type IncomingMessage, request, type RequestListener } from "node:http";
import express from "express";
import Fastify, { type FastifyInstance } from "fastify";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { dashboard } from "../../../src/dashboard.js";
import { listen } from "../../../src/operations/dashboard/listen.js";
import { TOKEN_HEADER } from "../../../src/operations/dashboard/wire.js";
import { createNode, HandlerError, memoryLog, memoryTransport } from "../../../src/index.js";
import { hosting, tasks } from "../../../src/services.js";

const token = "sixteen-letters-or-more";
const headers = { [TOKEN_HEADER]: token, "content-type": "application/json" };
const shop = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
await shop.start();
const board = dashboard(shop, { token, allowActions: true });
afterAll(() => shop.stop());

async function served(handler: RequestListener): Promise<string> {
  const server = await listen(handler);
  onTestFinished(() => server.close());
  return `${server.url}/ops`;
}

async function inFastify(mount: (app: FastifyInstance) => unknown): Promise<string> {
  const app = Fastify({ forceCloseConnections: true });
  mount(app);
  onTestFinished(() => app.close());
  return `${await app.listen({ host: "127.0.0.1", port: 0 })}/ops`;
}

async function cancelNewTask(url: string) {
  const { id, result } = await tasks(shop).create({ type: "email" });
  result.catch(() => {});
  const response = await fetch(`${url}?act=task.cancel`, { method: "POST", headers, body: JSON.stringify({ id }) });
  return { status: response.status, text: await response.text(), state: (await tasks(shop).explain(id)).state };
}

test.each<[string, () => Promise<string>]>([
  ["Fastify", () => inFastify((app) => app.all("/ops", board.fastify))],
  ["Express", () => served(express().use("/ops", board))],
  ["Express behind json()", () => served(express().use(express.json()).use("/ops", board))],
  [
    "Express behind raw()",
    () =>
      served(
        express()
          .use(express.raw({ type: "*/*" }))
          .use("/ops", board),
      ),
  ],
  ["Express behind urlencoded()", () => served(express().use(express.urlencoded()).use("/ops", board))],
])("the page, readings, actions and the stream work in %s", async (_, mount) => {
  const url = await mount();
  expect(await (await fetch(url)).text()).toContain('id="app"');
  expect((await fetch(`${url}?read=board`, { headers })).status).toBe(200);
  expect(await cancelNewTask(url)).toMatchObject({ status: 200, state: "cancelled" });
  let stream = "";
  for await (const chunk of (await fetch(`${url}?follow=tree`, { headers })).body ?? []) {
    stream += Buffer.from(chunk as Uint8Array).toString();
    if (stream.includes('"kind":"rows"')) break;
  }
  expect(stream).toContain('"path":"shop"');
});

test("a body that the framework has consumed gives an error that says how to mount", async () => {
  const url = await inFastify((app) => app.all("/ops", ({ raw }, reply) => board(raw, reply.hijack().raw)));
  expect(await cancelNewTask(url)).toMatchObject({
    state: "waiting",
    text: expect.stringContaining("board.fastify") as string,
  });
});

test.each([
  { what: "an announced length", more: { "content-length": "5000000000" }, bytes: 1, status: 413 },
  { what: "a chunked body", more: {}, bytes: 1_048_577, status: 413 },
  { what: "a wrong token", more: { "content-length": "5000000000", [TOKEN_HEADER]: "" }, bytes: 1, status: 401 },
])("$what is rejected, and the connection closed, before the body ends", async ({ more, bytes, status }) => {
  const sent = request(`${await served(board)}?act=task.cancel`, { method: "POST", headers: { ...headers, ...more } });
  sent.on("error", () => {}).write(Buffer.alloc(bytes, " "));
  const [response] = (await once(sent, "response")) as [IncomingMessage];
  expect([response.statusCode, response.headers.connection]).toEqual([status, "close"]);
  sent.destroy();
});

test("passwords in URLs and the details of errors do not reach the page", async () => {
  const url = await served(board);
  await tasks(shop).work({
    sync: () => {
      throw new HandlerError("NO_DATABASE", {
        message: "cannot reach postgres://app:hunter2@db/shop",
        details: { card: "4242" },
      });
    },
  });
  const { id, result } = await tasks(shop).create({ type: "sync", retry: { maxAttempts: 1 } });
  await result.catch(() => {});
  for (const [read, params] of [
    ["task", { id }],
    ["explain", { kind: "task", id }],
  ] as const) {
    const query = new URLSearchParams({ read, params: JSON.stringify(params) });
    const text = await (await fetch(`${url}?${query}`, { headers })).text();
    expect(text).toContain("cannot reach postgres://");
    expect(text).not.toMatch(/hunter2|"card"/);
  }
});
