/** One-way events have a producer span, and count as no calls. */
import { SpanKind, SpanStatusCode } from "@opentelemetry/api";
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from "@opentelemetry/sdk-trace-node";
import { expect, test } from "vitest";
import { createMachine } from "xstate";
import { machineAt, sendToNode, type Telemetry } from "../../../src/index.js";
import { openTelemetryTraces } from "../../../src/opentelemetry.js";
import { Recorder } from "../../../src/operations/telemetry/recorder.js";
import { World } from "../../tree/node/kit.js";
import { machineNode } from "../../tree/node/machine-nodes.js";

const exporter = new InMemorySpanExporter();
new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();

async function sendTwo(telemetry: Telemetry, target: string): Promise<void> {
  const actions = ["unlock", "open"].map((type) => sendToNode(target, { type }));
  const lobby = createMachine({ id: "lobby", on: { go: { actions } } });
  const world = new World();
  const shop = machineNode(world, { path: "shop", children: [{ id: "door" }], machine: lobby, telemetry });
  await world.up(shop, machineNode(world, { path: "shop.door", machine: createMachine({ id: "door" }), telemetry }));
  exporter.reset();
  await world.settle(machineAt(shop, "shop").send({ type: "go" }));
  // Events for an unknown id wait during a node's first three seconds.
  await world.run(4_000);
}

const spansNamed = (name: string) => exporter.getFinishedSpans().filter((span) => span.name === name);

test("a post has one producer span, which is the parent of each event's span", async () => {
  await sendTwo(openTelemetryTraces(), "door");
  const [post, ...others] = spansNamed("send events");
  expect([post?.kind, post?.parentSpanContext, others]).toEqual([SpanKind.PRODUCER, undefined, []]);
  expect(post?.attributes).toEqual({
    "messaging.system": "fractal-tree",
    "messaging.operation.name": "send",
    "messaging.operation.type": "send",
    "messaging.destination.name": "shop.door",
    "fractal_tree.path": "shop",
    "fractal_tree.target": "shop.door",
    "fractal_tree.machine.event": "unlock",
    "fractal_tree.status": "completed",
  });
  const { spanId } = post?.spanContext() ?? {};
  expect(spansNamed("event door").map((span) => span.parentSpanContext?.spanId)).toEqual([spanId, spanId]);
});

test("the span of a post that its sender drops has failed", async () => {
  await sendTwo(openTelemetryTraces(), "nobody");
  expect(spansNamed("send events")).toMatchObject([{ status: { code: SpanStatusCode.ERROR } }]);
});

test("the metrics count the call of machineAt().send, and no post", async () => {
  const recorded: string[] = [];
  const recorder = new Recorder({ pathDepth: 2, seriesMax: 500, bucketsSeconds: [1] }, (metric, { name }) => ({
    record: () => void recorded.push(`${metric} ${name}`),
  }));
  await sendTwo(recorder, "door");
  expect(recorded.filter((each) => each === "call.duration ft-machine@1.send")).toHaveLength(1);
});
