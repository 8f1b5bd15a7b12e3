/** Metrics as Prometheus' text, and as OpenTelemetry's own SDK collects them. */
import { MeterProvider, MetricReader } from "@opentelemetry/sdk-metrics";
import { expect, test } from "vitest";
import { createMachine } from "xstate";
import { liveKind } from "../../../src/actors/live/declare-kind.js";
import { liveActors } from "../../../src/actors/live/live.js";
import { createNode, type Node, pool, type Telemetry } from "../../../src/index.js";
import { openTelemetryMetrics } from "../../../src/opentelemetry.js";
import { prometheusMetrics } from "../../../src/prometheus.js";
import { locks, schedules, stores, tasks } from "../../../src/services.js";
import { METRIC_NAMES, openTelemetryName, prometheusName } from "../../../src/operations/telemetry/catalogue.js";
import { workflows } from "../../../src/workflows.js";
import { gate } from "../../tree/node/kit.js";
import { measuredTree, openDoors } from "./kit.js";

/** Does some of everything that is measured. */
async function busyTree(telemetry: Telemetry) {
  const { opened, open } = gate();
  const tree = await measuredTree(telemetry, { commands: { wait: () => opened } });
  const { world, shop, a, b } = tree;
  world.clock.setTimeout(open, 250);
  await world.settle(shop.command("a", "wait"));
  await world.settle(shop.fanOut("*", "wait").outcomes);
  await world.settle(
    Promise.all([locks(shop).acquire("x"), stores(a).put("k", 1), tasks(a).work({ 'a"b\\': () => {} })]),
  );
  await world.settle(Promise.all(['a"b\\', "nobody's"].map((type) => tasks(shop).create({ type }))));
  await world.settle(workflows(a, { executors: { one: () => 1 } }).run([{ id: "one" }]));
  await world.settle(
    schedules(shop).declare("report", { cron: "@yearly", task: { type: "report", delayMs: 3_600_000 } }),
  );
  await world.settle(schedules(shop).runNow("report"));
  await callWithExpiredTicket(tree, telemetry);
  await openDoors(tree);
  const lamp = liveKind("lamp", createMachine({ initial: "on", states: { on: {} } }));
  await world.settle(liveActors(a).of(lamp).start("hall"));
  await world.settle(liveActors(a).of(lamp).room("upstairs").broadcast({ type: "dim" }));
  await world.settle(tasks(a).work({ hang: () => new Promise(() => {}) }));
  await world.settle(tasks(shop).create({ type: "hang", timeoutMs: 10, retry: { maxAttempts: 1 } }));
  await world.run(5_100);
  let child: Node | undefined;
  await world.settle(
    a.startChild({
      id: "c",
      start: ({ path, transport }) => (child = createNode({ path, transport, telemetry, clock: a.clock })),
    }),
  );
  child?.fail("broken");
  world.kill(b);
  await world.until(() => shop.child("b")?.link === "dead");
  return tree;
}

/** The member of a direct pool reads a call only after the call's ticket has expired. */
async function callWithExpiredTicket(
  { world, shop, a }: Awaited<ReturnType<typeof measuredTree>>,
  telemetry: Telemetry,
): Promise<void> {
  await world.settle(shop.startChild(pool("orders", { direct: true, ticketMs: 300 })));
  const member = world.node({ path: "shop.orders.m", telemetry, commands: { count: () => 1 } });
  await world.up(member);
  await world.settle(a.call("shop.orders", "count"));
  await world.run(10);
  world.processOf(member).stop();
  const late = a.call("shop.orders", "count");
  await world.run(400);
  world.processOf(member).continue();
  await world.settle(late);
}

test("Prometheus: every metric of the catalogue is there, with what has happened", async () => {
  const metrics = prometheusMetrics();
  const { world } = await busyTree(metrics);
  const text = await world.settle(metrics.text());
  expect(text.match(/(?<=^# TYPE )\w+/gm)).toEqual(METRIC_NAMES.map(prometheusName));
  const call = '{node="shop",name="wait",status="completed"';
  for (const line of [
    `call_duration_seconds_bucket${call},le="0.1"} 0`,
    `call_duration_seconds_bucket${call},le="0.25"} 1`,
    `call_duration_seconds_bucket${call},le="+Inf"} 1`,
    `call_duration_seconds_sum${call}} 0.25`,
    'task_duration_seconds_count{node="shop.a",name="a\\"b\\\\",status="completed"} 1',
    'machine_steps_total{node="shop.door",name="door",status="active"} 3',
    'call_duration_seconds_count{node="shop",name="actor.door.send",status="completed"} 1',
    'actor_steps_total{node="shop.a",name="door",source="caller"} 1',
    'actor_steps_total{node="shop.a",name="door",source="timer"} 1',
    'actor_events_total{node="shop.a",name="door",event="deletion"} 1',
    'actor_timer_delay_seconds_count{node="shop.a",name="door"} 1',
    'restarts_total{node="shop.a"} 1',
    'child_deaths_total{node="shop"} 1',
    'nodes{node="shop.a.*",state="SYNCHRONIZED"} 1',
    'tasks_unrunnable{node="shop"} 1',
    'host_up{node="shop"} 1',
  ])
    expect(text).toContain(`\nfractal_tree_${line}\n`);
  expect(text).not.toContain("front");
});

test("ids in names make no more series than seriesMax, and nothing goes uncounted", async () => {
  const metrics = prometheusMetrics({ seriesMax: 2 });
  const { world, shop } = await measuredTree(metrics);
  await world.settle(Promise.all(Array.from({ length: 50 }, (_, id) => shop.tryCommand("a", `order-${id}`))));
  expect((await world.settle(metrics.text())).match(/(?<=call_duration_seconds_count).*notStarted.*/g)).toEqual([
    '{node="shop",name="order-0",status="notStarted"} 1',
    '{node="shop",name="order-1",status="notStarted"} 1',
    '{node="(other)",name="(other)",status="notStarted"} 48',
  ]);
});

test("a pool is measured by its parent's telemetry: one without members shows", async () => {
  const metrics = prometheusMetrics();
  const { world, shop } = await measuredTree(metrics);
  await world.settle(shop.startChild(pool("orders")));
  expect(await world.settle(metrics.text())).toContain('fractal_tree_nodes{node="shop.orders",state="DEGRADED"} 1');
});

class Reader extends MetricReader {
  protected async onForceFlush(): Promise<void> {}
  protected async onShutdown(): Promise<void> {}
}

test("OpenTelemetry: the same metrics, and a node that has ended counts no more", async () => {
  const reader = new Reader();
  const { world, a } = await busyTree(
    openTelemetryMetrics({ meterProvider: new MeterProvider({ readers: [reader] }) }),
  );
  const collect = async () => {
    const metrics = (await world.settle(reader.collect())).resourceMetrics.scopeMetrics[0]?.metrics ?? [];
    return new Map(metrics.map(({ descriptor, dataPoints }) => [descriptor.name, dataPoints]));
  };
  const points = await collect();
  expect(new Set(points.keys())).toEqual(new Set(METRIC_NAMES.map(openTelemetryName)));
  expect(points.get("fractal_tree.call.duration")?.[0]).toMatchObject({ value: { sum: 0.25, count: 1 } });
  const attributes = { node: "shop.a", state: "SYNCHRONIZED" };
  expect((await collect()).get("fractal_tree.nodes")).toContainEqual(expect.objectContaining({ attributes, value: 1 }));
  a.setTrouble("no stream");
  await world.run(5_000);
  for (const [name, node] of Object.entries({ "nodes.troubled": "shop.a", "root.troubled_nodes": "shop" })) {
    const point = expect.objectContaining({ attributes: { node }, value: 1 });
    expect((await collect()).get(`fractal_tree.${name}`)).toContainEqual(point);
  }
  await world.end(a);
  expect((await collect()).get("fractal_tree.nodes")).toContainEqual(expect.objectContaining({ attributes, value: 0 }));
});

test.for([{ pathDepth: 0 }, { seriesMax: 1.5 }, { bucketsSeconds: [2, 1] }, { prefix: "x" }])(
  "%o is refused",
  (options) => {
    expect(() => prometheusMetrics(options as never)).toThrow(`${Object.keys(options).join()} must be`);
  },
);
