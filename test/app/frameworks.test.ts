/** What web frameworks hand over: their queries and parameters, and their servers. */
import { once } from "node:events";
import { connect, createServer } from "node:http2";
import type { AddressInfo, Server } from "node:net";
import { text } from "node:stream/consumers";
import { serve } from "@hono/node-server";
import express from "express";
import Fastify from "fastify";
import { Hono } from "hono";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { assign, createMachine } from "xstate";
import { actorKind, operation, startApp, stepType, stopOnSignals, task, workflow } from "../../src/app.js";
import { createNode, memoryTransport, type Node, stopOnSignals as stopNodeOnSignals } from "../../src/index.js";
import { PATIENCE_MS } from "../support/patience.js";
import { SPARE_SIGNAL } from "../support/platform.js";

async function urlOf(server: Server): Promise<string> {
  onTestFinished(() => void server.close());
  if (!server.listening) await once(server, "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function startShop(): Promise<Node> {
  const shop = createNode({
    path: "shop",
    transport: memoryTransport(),
    commands: { echo: (input: unknown) => input },
  });
  await shop.start();
  return shop;
}

async function queriesAndParameters(): Promise<unknown[]> {
  const values: unknown[] = [];
  const keep = (...parts: unknown[]): string => String(values.push(...parts));
  const path = "/red?colour=red";
  await Fastify()
    .get("/:colour", ({ query, params }) => keep(query, params))
    .inject(path);
  await new Hono().get("/:colour", ({ req }) => new Response(keep(req.query(), req.param()))).request(path);
  const routes = express().get("/:colour", ({ query, params }, response) => void response.end(keep(query, params)));
  await fetch((await urlOf(routes.listen(0, "127.0.0.1"))) + path);
  return values;
}

it("accepts queries and parameters in calls, tasks, actors, steps and the store", async () => {
  const echo = task("echo", operation<unknown, unknown>());
  const step = stepType("echo", operation<unknown, unknown>());
  const flow = workflow("flow", operation<{ value: unknown }, { value: unknown }>())
    .step("echo", step, ({ variable }) => ({ input: variable("value") }))
    .returns(({ resultOf }) => ({ value: resultOf("echo") }));
  const actions = assign(({ event }) => ({ value: event["value"] as unknown }));
  const filter = actorKind("filter", createMachine({ on: { set: { actions } } }));
  await using shop = await startShop();
  await using app = await startApp({
    name: "shop",
    storage: "memory",
    actors: [filter],
    tasks: echo.handler(({ input }) => input),
    workflows: { definitions: [flow], executors: step.implement(({ input }) => input) },
  });
  const value = await queriesAndParameters();
  const plain = Array.from({ length: 6 }, () => ({ colour: "red" }));

  expect(await shop.call("shop", "echo", value)).toEqual(plain);
  expect(await (await app.tasks.create(echo, value)).result).toEqual(plain);
  expect((await app.workflows.of(flow).run({ value })).output).toEqual({ value: plain });
  await app.actors.of(filter).create("a", undefined);
  await app.actors.of(filter).send("a", { type: "set", value });
  expect(await app.actors.of(filter).get("a")).toMatchObject({ context: { value: plain } });
  await app.store.put("filter", value);
  expect(await app.store.get("filter")).toMatchObject({ value: plain });
});

it("rejects an instance of a class, and an object that inherits fields", async () => {
  await using shop = await startShop();
  const inheriting: unknown = Object.create(Object.setPrototypeOf({ colour: "red" }, null) as object);
  for (const value of [new URLSearchParams("colour=red"), inheriting])
    await expect(shop.call("shop", "echo", value)).rejects.toMatchObject({ code: "UNSUPPORTED_PAYLOAD" });
});

describe.each([
  ["fractal-tree", stopNodeOnSignals],
  ["fractal-tree/app", stopOnSignals],
])("stopOnSignals of %s", (_, stopAtSignal) => {
  const options = { signals: [SPARE_SIGNAL], beforeTimeoutMs: 10 * PATIENCE_MS } as const;

  it("answers a request in flight on Hono's server", async () => {
    await using shop = await startShop();
    const routes = new Hono().get("/", async () => {
      process.emit(SPARE_SIGNAL);
      await vi.waitUntil(() => !server.listening);
      return new Response(shop.state);
    });
    const server: ReturnType<typeof serve> = serve({
      fetch: routes.fetch,
      port: 0,
      hostname: "127.0.0.1",
      overrideGlobalObjects: false,
    });
    stopAtSignal(shop, { ...options, server });
    expect(await (await fetch(await urlOf(server))).text()).toBe("SYNCHRONIZED");
    expect(await shop.ended).toBe("stopped");
  });

  it("answers a request in flight on Fastify's HTTP/2 server, and closes its session", async () => {
    await using shop = await startShop();
    const fastify = Fastify({ http2: true });
    fastify.get("/", async (): Promise<string> => {
      process.emit(SPARE_SIGNAL);
      await once(session, "goaway");
      return shop.state;
    });
    stopAtSignal(shop, { ...options, server: fastify.server });
    const session = connect(await fastify.listen({ port: 0, host: "127.0.0.1" }));
    expect(await text(session.request())).toBe("SYNCHRONIZED");
    expect(await shop.ended).toBe("stopped");
  });

  it("cuts off an HTTP/2 stream that outlasts the node", async () => {
    await using shop = await startShop();
    const server = createServer().listen(0, "127.0.0.1");
    stopAtSignal(shop, { ...options, server });
    const stream = connect(await urlOf(server))
      .request()
      .resume();
    await once(server, "stream");
    await Promise.all([shop.stop(), once(server, "close"), once(stream, "close")]);
    expect(stream.destroyed).toBe(true);
  });
});
