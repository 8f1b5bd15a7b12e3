/** Traces as OpenTelemetry's own SDK records them. */
import { context, propagation, type Span, SpanStatusCode, type TextMapPropagator, trace } from "@opentelemetry/api";
import {
  InMemorySpanExporter,
  NodeTracerProvider,
  type ReadableSpan,
  SimpleSpanProcessor,
} from "@opentelemetry/sdk-trace-node";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { assign, createMachine, fromCallback, fromPromise, setup } from "xstate";
import { actorKind, actors, fromTask, fromWorkflow, sendToActor, memoryActors } from "../../../src/actors.js";
import { type Commands, createNode, machineAt, memoryTransport, operation, pool } from "../../../src/index.js";
import { connectNats } from "../../../src/nats.js";
import { openTelemetryTraces } from "../../../src/opentelemetry.js";
import { locks, task, tasks } from "../../../src/services.js";
import { serveSteps, stepType, workflow, workflows, workSteps } from "../../../src/workflows.js";
import { startNatsServer } from "../../support/servers/nats-server.js";
import { measuredTree, openDoors } from "./kit.js";

const exporter = new InMemorySpanExporter();

beforeEach(() => new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register());
afterEach(() => {
  for (const global of [context, propagation, trace]) global.disable();
  exporter.reset();
  vi.restoreAllMocks();
});

function within<Result>(name: string, work: () => Promise<Result>): Promise<Result> {
  return trace.getTracer("user").startActiveSpan(name, (span: Span) => work().finally(() => span.end()));
}

/** The ways to all spans that have no successor: `>` leads to a child, `~` along a link to another trace. */
function ways(): readonly string[] {
  const all = exporter.getFinishedSpans().map(wayTo);
  return all.filter((way) => !all.some((other) => other.startsWith(`${way} `))).toSorted();
}

function wayTo(span: ReadableSpan): string {
  const from = span.parentSpanContext ?? span.links[0]?.context;
  const before = exporter.getFinishedSpans().find((each) => each.spanContext().spanId === from?.spanId);
  if (before === undefined) return span.name;
  return `${wayTo(before)} ${before.spanContext().traceId === span.spanContext().traceId ? ">" : "~"} ${span.name}`;
}

const query = (): Promise<void> => within("query", async () => {});
const commands: Commands = {
  order: (_, { call }) => within("check", () => call("shop.b", "stock")),
  stock: query,
  fail: () => Promise.reject(new Error("sold out")),
  baggage: () => propagation.getActiveBaggage()?.getEntry("tenant")?.value,
};

test("a trace goes on from node to node, through the user's own spans", async () => {
  const { world, shop } = await measuredTree(openTelemetryTraces(), { commands });
  await world.settle(within("GET", () => shop.command("a", "order")));
  expect(ways()).toEqual(["GET > call order > handle order > check > call stock > handle stock > query"]);
});

test("events for a machine node and calls to a durable actor are in their caller's trace", async () => {
  const tree = await measuredTree(openTelemetryTraces());
  await within("GET", () => openDoors(tree));
  expect(ways()).toEqual([
    "GET > call actor.door.create > event door",
    "GET > call actor.door.delete",
    "GET > call actor.door.send > event door",
    "GET > call ft-machine@1.send > handle ft-machine@1.send > event door",
    "event door",
  ]);
});

const lampMachine = createMachine({
  id: "lamp",
  initial: "off",
  on: { flicker: ".flickering" },
  states: {
    off: { on: { press: { target: "on", actions: query } } },
    on: { initial: "warming", states: { warming: { after: { 1: "lit" } }, lit: { entry: query } } },
    flickering: { always: "dark" },
    dark: { always: "flickering" },
  },
});

test("an event for a machine node has its type and the resulting state, and its timers leave the trace", async () => {
  const telemetry = openTelemetryTraces();
  await using node = createNode({ path: "lamp", transport: memoryTransport(), machine: lampMachine, telemetry });
  await node.start();
  await node.until("SYNCHRONIZED");
  const lamp = machineAt(node, "lamp");
  await expect(lamp.send({ type: "flicker" })).rejects.toThrow("microsteps");
  await within("GET", () => lamp.send({ type: "press" }));
  await lamp.until({ on: "lit" });
  const events = exporter.getFinishedSpans().filter(({ name }) => name === "event lamp");
  expect(events.map(({ attributes }) => attributes)).toMatchObject([
    {
      "fractal_tree.machine.event": "flicker",
      "fractal_tree.machine.state": "off",
      "error.type": "ACTOR_ENDLESS_LOOP",
    },
    { "fractal_tree.machine.event": "press", "fractal_tree.machine.state": "on.warming" },
  ]);
  expect(ways().filter((way) => way.endsWith("query"))).toEqual([
    "GET > call ft-machine@1.send > handle ft-machine@1.send > event lamp > query",
    "query",
  ]);
});

test("a trace leads from an actor to its task or run, and back", async () => {
  const [render, ship] = [task("render", operation<void, void>()), stepType("ship", operation<void, void>())];
  const shipping = workflow("shipping", operation<void, void>()).step("ship", ship).build();
  const machine = setup({ actors: { render: fromTask(render), ship: fromWorkflow(shipping) } }).createMachine({
    initial: "open",
    states: {
      open: { on: { pay: "rendering" } },
      rendering: { invoke: { src: "render", onDone: "shipping" } },
      shipping: { invoke: { src: "ship", onDone: "shipped" } },
      shipped: {},
    },
  });
  const order = actorKind("order", machine);
  const { world, shop, a, b } = await measuredTree(openTelemetryTraces());
  workflows(a, { executors: ship.implement(query) });
  await world.settle(
    Promise.all([actors(a).host([order], { state: memoryActors() }), tasks(b).work(render.handler(query))]),
  );
  await world.settle(actors(shop).of(order).create("o"));
  await world.settle(within("POST", () => actors(shop).of(order).send("o", { type: "pay" })));
  await world.run(2_000);
  expect(ways().filter((way) => way.startsWith("POST"))).toMatchInlineSnapshot(`
    [
      "POST > call actor.order.send > event order > send render > event order > start shipping > event order",
      "POST > call actor.order.send > event order > send render > event order > start shipping ~ step ship > query",
      "POST > call actor.order.send > event order > send render ~ process render > query",
    ]
  `);
});

test("a trace follows an actor's actions, invocations and retries, and is linked from its messages", async () => {
  let charges = 0;
  const charge = fromPromise(() => (++charges === 1 ? Promise.reject(new Error("declined")) : query()));
  const stock = actorKind(
    "stock",
    createMachine({ on: { take: { actions: () => void within("pick", async () => {}) } } }),
  );
  const machine = setup({ actors: { charge, watch: fromCallback(() => {}) } }).createMachine({
    initial: "open",
    states: {
      open: { invoke: { src: "watch" }, on: { pay: "paying" } },
      paying: {
        invoke: { src: "charge", onDone: { target: "paid", actions: sendToActor(stock, "s", { type: "take" }) } },
      },
      paid: {},
    },
  });
  const order = actorKind("order", machine);
  const { world, shop, a } = await measuredTree(openTelemetryTraces());
  await world.settle(actors(a).host([order, stock], { state: memoryActors() }));
  await world.settle(Promise.all([actors(shop).of(stock).create("s"), actors(shop).of(order).create("o")]));
  await world.settle(within("POST", () => actors(shop).of(order).send("o", { type: "pay" })));
  await world.run(10_000);
  const charging = "POST > call actor.order.send > event order > invoke charge";
  expect(ways()).toEqual([
    `${charging} > event order`,
    `${charging} > query`,
    `${charging} ~ receive stock > pick`,
    "call actor.order.create > event order > invoke watch",
    "call actor.stock.create > event stock",
  ]);
  const attributesOf = (name: string) =>
    exporter.getFinishedSpans().flatMap((span) => (span.name === name ? [span.attributes] : []));
  expect(attributesOf("invoke watch")).toMatchObject([{ "fractal_tree.status": "cancelled" }]);
  expect(attributesOf("invoke charge")).toMatchObject([
    { "fractal_tree.actor": "order/o", "fractal_tree.attempt": 1, "fractal_tree.status": "failed" },
    { "fractal_tree.actor": "order/o", "fractal_tree.attempt": 2, "fractal_tree.status": "completed" },
  ]);
  expect(attributesOf("event order")[1]).toMatchObject({
    "fractal_tree.path": "shop.a",
    "fractal_tree.machine.event": "pay",
    "fractal_tree.machine.state": "paying",
  });
});

test("each failed attempt of an actor's timer is a failed span, and a resumption is in its caller's trace", async () => {
  const actions = assign(() => {
    throw new Error("out of order");
  });
  const alarm = actorKind("alarm", createMachine({ after: { 10: { actions } } }), { retry: { maxAttempts: 2 } });
  const { world, shop, a } = await measuredTree(openTelemetryTraces());
  await world.settle(actors(a).host([alarm], { state: memoryActors() }));
  await world.settle(actors(shop).of(alarm).create("a"));
  await world.run(10_000);
  const failed = exporter.getFinishedSpans().filter(({ status }) => status.code === SpanStatusCode.ERROR);
  expect(failed.map(({ name, status }) => `${name}: ${status.message}`)).toEqual(
    Array(2).fill("event alarm: out of order"),
  );
  await world.settle(actors(shop).of(alarm).resume("a", { discard: true }));
  expect(ways()).toContain("call actor.alarm.resume > event alarm");
});

test("an event that an actor has applied before gets no second span", async () => {
  const counter = actorKind("counter", createMachine({ on: { add: {} } }));
  const { world, shop, a } = await measuredTree(openTelemetryTraces());
  await world.settle(actors(a).host([counter], { state: memoryActors() }));
  await world.settle(actors(shop).of(counter).create("c"));
  exporter.reset();
  const send = () => world.settle(actors(shop).of(counter).send("c", { type: "add" }, { idempotencyKey: "k" }));
  await send();
  await send();
  expect(exporter.getFinishedSpans().filter(({ name }) => name === "event counter")).toHaveLength(1);
});

test("without a context manager it goes on through the handler's context", async () => {
  context.disable();
  const { world, shop } = await measuredTree(openTelemetryTraces(), { commands });
  await world.settle(shop.command("a", "order"));
  expect(ways()).toContain("call order > handle order > call stock > handle stock");
});

test("W3C headers that the caller gives are continued over NATS, baggage included", async () => {
  await using server = await startNatsServer();
  const transport = await connectNats({ servers: server.url, tree: "t" });
  await using _ = { [Symbol.asyncDispose]: () => transport.close() };
  await using shop = createNode({ path: "shop", transport, children: [{ id: "a" }], telemetry: openTelemetryTraces() });
  await using a = createNode({ path: "shop.a", transport, commands, telemetry: openTelemetryTraces() });
  await Promise.all([shop.start(), a.start(), shop.until("SYNCHRONIZED")]);
  const traceId = "ab".repeat(16);
  const meta = { traceparent: `00-${traceId}-${"cd".repeat(8)}-01`, baggage: "tenant=acme" };
  expect(await shop.command("a", "baggage", null, { meta })).toBe("acme");
  expect(exporter.getFinishedSpans().map((span) => span.spanContext().traceId)).toEqual([traceId, traceId]);
  expect(ways()).toEqual(["call baggage > handle baggage"]);
});

test("a client's trace goes on through a pool to its member, and to a task", async () => {
  const telemetry = openTelemetryTraces();
  const { world, shop, a } = await measuredTree(telemetry);
  await world.settle(Promise.all([shop.startChild(pool("orders")), tasks(a).work({ mail: query })]));
  await world.up(world.node({ path: "shop.orders.m1", commands, telemetry }));
  const client = world.client({ root: "shop", name: "gateway", telemetry });
  await world.settle(within("GET", () => client.call("shop.orders", "stock", null, { key: "A1" })));
  await world.settle(within("POST", () => tasks(client).create({ type: "mail" })));
  await world.run(10);
  expect(ways()).toEqual(["GET > call stock > handle stock > query", "POST > send mail ~ process mail > query"]);
});

test("a failure marks both ends", async () => {
  const { world, shop } = await measuredTree(openTelemetryTraces(), { commands });
  await world.failure(shop.command("a", "fail"));
  const status = { code: SpanStatusCode.ERROR, message: "sold out" };
  expect(exporter.getFinishedSpans()).toMatchObject([
    { status, attributes: { "error.type": "HANDLER_FAILED", "fractal_tree.caller": "shop", "rpc.method": "fail" } },
    { status, attributes: { "fractal_tree.target": "shop.a" } },
  ]);
});

test("spans carry the attributes that the conventions for RPC and messaging require", async () => {
  const { world, shop, a } = await measuredTree(openTelemetryTraces(), { commands });
  await world.settle(shop.command("a", "stock"));
  await world.failure(shop.command("a", "fail"));
  await world.settle(tasks(a).work({ mail: () => "sent" }));
  await world.settle(tasks(shop).create({ type: "mail", id: "t1" }));
  await world.run(100);
  const attributes = Object.fromEntries(exporter.getFinishedSpans().map((span) => [span.name, span.attributes]));
  const rpc = { "rpc.system.name": "fractal-tree", "server.address": "shop.a" };
  const messaging = {
    "messaging.system": "fractal-tree",
    "messaging.destination.name": "mail",
    "messaging.message.id": "t1",
  };
  expect(attributes).toMatchObject({
    "call stock": { ...rpc, "rpc.method": "stock", "rpc.response.status_code": "completed" },
    "handle stock": { ...rpc, "rpc.method": "stock", "rpc.response.status_code": "completed" },
    "call fail": { ...rpc, "rpc.response.status_code": "HANDLER_FAILED", "error.type": "HANDLER_FAILED" },
    "send mail": { ...messaging, "messaging.operation.name": "send", "messaging.operation.type": "send" },
    "process mail": { ...messaging, "messaging.operation.name": "process", "messaging.operation.type": "process" },
  });
});

test("a broadcast and a wait for a lock are children, and the package's own calls leave no span", async () => {
  const { world, shop, a } = await measuredTree(openTelemetryTraces(), { commands });
  await world.settle(within("GET", () => Promise.all([shop.fanOut("*", "stock").outcomes, locks(a).acquire("x")])));
  await world.run(20_000);
  const handled = "GET > fan out stock > handle stock > query";
  expect(ways()).toEqual([handled, handled, "GET > lock write"]);
});

test("tasks of one batch each link to their own creation", async () => {
  const { world, shop, a } = await measuredTree(openTelemetryTraces());
  await world.settle(tasks(a).work({ mail: query }));
  const send = (name: string) => within(name, async () => (await tasks(shop).create({ type: "mail" })).result);
  await world.settle(Promise.all([send("one"), send("two")]));
  await world.run(10);
  expect(ways()).toEqual(["one > send mail ~ process mail > query", "two > send mail ~ process mail > query"]);
});

test("steps link to the start of their run, wherever they are executed", async () => {
  const { world, shop, a, b } = await measuredTree(openTelemetryTraces({ sampleRatio: 0 }));
  serveSteps(a, { there: query });
  await world.settle(workSteps(b, { queued: query }, { capabilities: ["gpu"] }));
  const steps = [{ id: "here" }, { id: "there", node: "shop.a" }, { id: "queued", needs: ["gpu"] }];
  const flows = workflows(shop, { executors: { here: query } });
  await world.settle(within("POST", () => flows.run({ name: "order", steps })));
  expect(ways()).toEqual([
    "POST > start order ~ step here > query",
    "POST > start order ~ step queued > send step:queued ~ process step:queued > query",
    "POST > start order ~ step there > call steps@1.run > handle steps@1.run > query",
  ]);
});

test("a call that is not traced does not slip into the trace of its neighbour in the queue", async () => {
  const { world, shop } = await measuredTree(openTelemetryTraces({ sampleRatio: 0 }), { commands });
  const calls = Promise.all([within("GET", () => shop.command("a", "stock")), shop.command("a", "stock")]);
  // As in a real process, the batch is delivered in a context that is not its own.
  await within("other", () => world.settle(calls));
  expect(ways()).toEqual(["GET > call stock > handle stock > query", "other", "query"]);
});

test("sampleRatio draws once for a whole trace", async () => {
  const relay: Commands = { first: (_, { call }) => call("shop.b", "second"), second: () => {} };
  const { world, shop } = await measuredTree(openTelemetryTraces({ sampleRatio: 0.1 }), { commands: relay });
  const random = vi.spyOn(Math, "random");
  random.mockReturnValueOnce(0.11).mockReturnValue(0.01);
  await world.settle(shop.command("a", "first"));
  expect(ways()).toEqual([]);
  random.mockReset().mockReturnValueOnce(0.09);
  await world.settle(shop.command("a", "first"));
  expect(ways()).toEqual(["call first > handle first > call second > handle second"]);
  expect(() => openTelemetryTraces({ sampleRatio: 2 })).toThrow("sampleRatio must be a number from 0 to 1, got 2");
});

test("tracerProvider gets the spans in place of the global provider", async () => {
  const own = new InMemorySpanExporter();
  const tracerProvider = new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(own)] });
  const { world, shop } = await measuredTree(openTelemetryTraces({ tracerProvider }), { commands });
  await world.settle(shop.command("a", "stock"));
  expect(own.getFinishedSpans().map(({ name }) => name)).toEqual(["handle stock", "call stock"]);
  expect(ways()).toEqual(["query"]);
});

test("propagator writes and reads the headers in place of the global one", async () => {
  const propagator: TextMapPropagator = {
    fields: () => ["x-tenant"],
    inject: (_, carrier, setter) => setter.set(carrier, "x-tenant", "acme"),
    extract: (base, carrier, getter) => {
      const tenant = { value: String(getter.get(carrier, "x-tenant")) };
      return propagation.setBaggage(base, propagation.createBaggage({ tenant }));
    },
  };
  const { world, shop } = await measuredTree(openTelemetryTraces({ propagator }), { commands });
  expect(await world.settle(shop.command("a", "baggage"))).toBe("acme");
});

test("work stays connected under a propagator that, like Sentry's, writes only the active context", async () => {
  const propagator: TextMapPropagator<Record<string, string>> = {
    fields: () => ["sentry-trace"],
    inject(given, carrier) {
      const headers = { traceparent: "" };
      propagation.inject(given, headers);
      if (given === context.active()) carrier["sentry-trace"] = headers.traceparent;
    },
    extract: (base, carrier) => propagation.extract(base, { traceparent: carrier["sentry-trace"] }),
  };
  const { world, shop } = await measuredTree(openTelemetryTraces({ propagator }), { commands });
  const flows = workflows(shop, { executors: { here: query } });
  await world.settle(within("GET", () => shop.command("a", "stock")));
  await world.settle(within("POST", () => flows.run({ name: "order", steps: [{ id: "here" }] })));
  expect(ways()).toEqual(["GET > call stock > handle stock > query", "POST > start order ~ step here > query"]);
});

test("a call stays connected without a context manager", async () => {
  context.disable();
  const { world, shop } = await measuredTree(openTelemetryTraces(), { commands });
  await world.settle(shop.command("a", "baggage"));
  expect(ways()).toEqual(["call baggage > handle baggage"]);
});

test("the span of the code that threw has the error's class and stack, without secrets", async () => {
  class PaymentError extends Error {}
  function charge(): never {
    throw new PaymentError("postgres://shop:hunter2@db/shop is down");
  }
  const { world, shop } = await measuredTree(openTelemetryTraces(), { commands: { charge } });
  const machine = createMachine({ id: "till", on: { pay: { actions: charge } } });
  const flows = workflows(shop, { executors: { charge } });
  await world.settle(shop.startChild({ id: "till", machine }));
  await world.failure(shop.command("a", "charge"));
  await world.failure(machineAt(shop, "shop.till").send({ type: "pay" }));
  await world.failure(flows.run([{ id: "charge", retry: { maxAttempts: 1 } }]));
  const exception = {
    "exception.type": "PaymentError",
    "exception.message": "postgres://***@db/shop is down",
    "exception.stacktrace": expect.stringMatching(/^Error: postgres:\/\/\*{3}@db\/shop is down\n.*charge/),
  };
  const recorded = exporter
    .getFinishedSpans()
    .flatMap(({ name, events }) => events.map((each) => [name, each.attributes]));
  expect(recorded).toEqual(["handle charge", "event till", "step charge"].map((name) => [name, exception]));
});
