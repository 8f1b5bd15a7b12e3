/** The gateway on node:http, Express and Fastify, and how its streams end. */
import { once } from "node:events";
import { Agent, createServer, type IncomingMessage, request } from "node:http";
import { text } from "node:stream/consumers";
import express from "express";
import Fastify from "fastify";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import type { App } from "../../../src/app.js";
import { eventually } from "../../support/eventually.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { ignoreStalls } from "../../support/stall-free-clock.js";
import { type ChatGateway, chatGateway, connect, framesOf, listen, outcomeOf, post, startChats } from "./stage.js";

ignoreStalls();

let app: App;
beforeAll(async () => void (app = await startChats()));
afterAll(() => app.stop());

const HEADERS = { authorization: "ann", "content-type": "application/json" };
const WATCH = JSON.stringify({ actors: [{ kind: "chat", id: "ann/1", create: true }] });
/** A stream that does not end for the reason under test must hang, and not end of old age. */
const AGELESS = { streamAgeMaxMs: 10 * PATIENCE_MS };
const watch = (url: string): Promise<Response> =>
  fetch(`${url}/watch`, { method: "POST", headers: HEADERS, body: WATCH });

/** Reads a stream up to its first view, which may come long after the headers. `ended` reads the rest. */
async function untilView(stream: Response): Promise<{ ended(): Promise<void> }> {
  const frames = framesOf(stream);
  for (let next = await frames.next(); !next.done; next = await frames.next()) {
    if (!("view" in next.value)) continue;
    return {
      async ended() {
        while (!(await frames.next()).done);
      },
    };
  }
  throw new Error("the stream ended without a view");
}

async function startFastify(gateway: ChatGateway): Promise<{ url: string; close(): Promise<unknown> }> {
  const server = Fastify().all("/actors/*", gateway.fastify);
  onTestFinished(() => server.close());
  return { url: `${await server.listen({ host: "127.0.0.1", port: 0 })}/actors`, close: () => server.close() };
}

it.each<[string, (gateway: ChatGateway) => Promise<{ url: string }>]>([
  ["node:http", (gateway) => listen(gateway.node)],
  ["Express", (gateway) => listen(express().use(gateway.node))],
  [
    "Express behind a body parser and a path",
    (gateway) => listen(express().use(express.json()).use("/actors", gateway.node)),
  ],
  ["Fastify", startFastify],
])("serves a client on %s", async (name, start) => {
  const { url } = await start(chatGateway(app, { bodyBytesMax: 1_000 }));
  const watcher = connect(url, "bob").ref("chat", `all/${name}`, { create: true });
  await watcher.ready;
  const sender = connect(url, "ann").ref("chat", `all/${name}`);
  await expect(sender.request({ type: "note", value: "x".repeat(50_000) })).rejects.toMatchObject({
    code: "BODY_TOO_LARGE",
  });
  await sender.request({ type: "note", value: 1n });
  await eventually(() => expect(watcher.getSnapshot().context).toEqual({ notes: [1n], by: "ann", reader: "bob" }));
});

it("leaves other paths to Express", async () => {
  const server = express().use(chatGateway(app).node);
  const { url } = await listen(server.get("/actors/list", (_, response) => void response.send("mine")));
  expect(await (await fetch(`${url}/list`)).text()).toBe("mine");
});

it("answers an endless body and an invalid host at once", async () => {
  const { url } = await listen(chatGateway(app, { bodyBytesMax: 100 }).node);
  for (const [headers, status] of [
    [HEADERS, 413],
    [{ ...HEADERS, host: "a b" }, 400],
  ] as const) {
    const sending = request(`${url}/send`, { method: "POST", headers }).on("error", () => {});
    sending.write(" ".repeat(101));
    expect(await once(sending, "response")).toMatchObject([{ statusCode: status }]);
    sending.destroy();
  }
});

it("frees the place of a browser that has gone", async () => {
  const { url } = await listen(chatGateway(app, { connectionsMax: 1 }).node);
  await (await watch(url)).body?.cancel();
  await eventually(async () => expect(await outcomeOf(watch(url))).toBe("200"));
});

it("ends its streams when the HTTP server closes", async () => {
  const { url, server } = await listen(chatGateway(app, AGELESS).node);
  const fastify = await startFastify(chatGateway(app, AGELESS));
  const streams = await Promise.all([watch(url).then(untilView), watch(fastify.url).then(untilView)]);
  await Promise.all([once(server.close(), "close"), fastify.close()]);
  for (const stream of streams) await expect(stream.ended()).resolves.toBeUndefined();
});

it.each(["send", "watch"])("lets the HTTP server close while a %s is being authenticated", async (route) => {
  const authenticate = (): { id: string } => {
    server.close();
    return { id: "ann" };
  };
  const { url, server } = await listen(chatGateway(app, { ...AGELESS, authenticate }).node);
  const closed = once(server, "close");
  const body = route === "watch" ? WATCH : "{}";
  const agent = new Agent({ keepAlive: true });
  const sending = request(`${url}/${route}`, { method: "POST", headers: HEADERS, agent }).end(body);
  const [response] = (await once(sending, "response")) as [IncomingMessage];
  expect(response.headers.connection).toBe("close");
  await Promise.all([text(response), closed]);
});

it("keeps the connections of a server that does not listen by itself", async () => {
  const inner = createServer(chatGateway(app).node);
  const { url, server } = await listen(() => {});
  server.removeAllListeners("connection").on("connection", (socket) => inner.emit("connection", socket));
  onTestFinished(() => inner.closeAllConnections());
  const answer = await fetch(`${url}/send`, { method: "POST", headers: HEADERS, body: "{}" });
  expect([answer.headers.get("connection"), await outcomeOf(answer)]).toEqual(["keep-alive", "400 BAD_REQUEST"]);
});

it("ends its streams when the replica stays unready", async () => {
  const gateway = chatGateway(app, { ...AGELESS, timeoutMs: 500, recheckMs: 100 });
  const stream = await untilView(await post(gateway, "watch", WATCH));
  using _ = vi.spyOn(app.node, "health", "get").mockReturnValue({ ...app.health, ready: false });
  await expect(stream.ended()).resolves.toBeUndefined();
});

it.each(["close", "stop"])("ends its streams at %s, and answers later requests with 503", async (how) => {
  await using own = await startChats();
  const gateway = chatGateway(own);
  const { url } = await listen(gateway.node);
  const streams = [await watch(url), await post(gateway, "watch", WATCH)];
  if (how === "close") gateway.close();
  else await own.stop();
  await Promise.all(streams.map((stream) => stream.text()));
  expect(await outcomeOf(watch(url))).toBe("503 UNAVAILABLE");
});
