/** What the inspector and a tracer show of an ask. */
import { context, propagation, trace } from "@opentelemetry/api";
import {
  InMemorySpanExporter,
  NodeTracerProvider,
  type ReadableSpan,
  SimpleSpanProcessor,
} from "@opentelemetry/sdk-trace-node";
import { expect, it, onTestFinished } from "vitest";
import { openTelemetryTraces } from "../../../src/opentelemetry.js";
import { Inspection } from "../../../src/operations/dashboard/inspector/inspection.js";
import { pair } from "./kit.js";

const exporter = new InMemorySpanExporter();

/** Test files share a process, and OpenTelemetry takes only the first provider. */
function registerTracer(): void {
  const unregister = (): void => [context, propagation, trace].forEach((global) => global.disable());
  unregister();
  new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
  onTestFinished(unregister);
}

interface Told {
  readonly type: string;
  readonly sessionId: string;
  readonly sourceId?: string;
  readonly event?: { readonly type: string };
}

it("the inspector draws the question, and the end of its ask from the receiver", async () => {
  const { scene, world, go } = await pair({ from: "node", to: "node" });
  const inspection = new Inspection(scene.client(), {
    path: "shop",
    actorsMax: 200,
    heartbeats: false,
    payloads: false,
  });
  onTestFinished(() => inspection.close());
  const round = async (): Promise<readonly Told[]> => {
    await world.run(500);
    return (await scene.settle(inspection.round())).events;
  };
  await round();
  await round();
  await go({ type: "double", n: 1 });
  const drawn = (await round()).filter(({ type, sessionId }) => type === "@xstate.event" && sessionId.includes("/"));
  expect(drawn.map(({ sourceId, event, sessionId }) => [sourceId, event?.type, sessionId]).slice(1)).toEqual([
    ["shop.site/machine", "double", "shop.host/machine"],
    ["shop.host/machine", "xstate.done.actor.question", "shop.site/machine"],
  ]);
});

/** Follows parents, and the link with which a durable actor's message begins a trace. */
function originOf(span: ReadableSpan): string {
  const from = span.parentSpanContext ?? span.links[0]?.context;
  const before = exporter.getFinishedSpans().find((each) => each.spanContext().spanId === from?.spanId);
  return before === undefined ? span.name : originOf(before);
}

it.each([
  { from: "node", to: "node" },
  { from: "node", to: "durable" },
  { from: "durable", to: "durable" },
] as const)("a trace follows the ask of a $from to a $to and back", async (kinds) => {
  registerTracer();
  const node: object = { telemetry: openTelemetryTraces() };
  const { go } = await pair(kinds, { root: node, host: { node }, site: { node } });
  exporter.reset();
  const asked = (): Promise<void> => go({ type: "double", n: 1 });
  await trace.getTracer("user").startActiveSpan("GET", (span) => asked().finally(() => span.end()));
  const steps = exporter.getFinishedSpans().filter(({ name }) => /^(event|receive) /.test(name));
  expect(steps.map((span) => [span.attributes["fractal_tree.machine.event"], originOf(span)])).toEqual([
    ["go", "GET"],
    ["double", "GET"],
    ["xstate.done.actor.question", "GET"],
  ]);
});
