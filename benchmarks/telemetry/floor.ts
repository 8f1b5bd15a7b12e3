/** What OpenTelemetry's SDK costs by itself: the same two spans for one call in a hundred, made by hand on nodes without `telemetry`. */
import { propagation, ROOT_CONTEXT, SpanKind, trace } from "@opentelemetry/api";
import type { Node } from "fractal-tree";
import { PAYLOAD } from "../harness/payload.js";

const tracer = trace.getTracer("bench");
const attributes = { "rpc.system.name": "fractal-tree", "rpc.method": "echo", path: "bench", peer: "bench.worker" };

export function callByHand(node: Node): Promise<unknown> {
  if (Math.random() >= 0.01) return node.command("worker", "echo", PAYLOAD);
  const span = tracer.startSpan("call echo", { kind: SpanKind.CLIENT, attributes });
  const headers = {};
  propagation.inject(trace.setSpan(ROOT_CONTEXT, span), headers);
  const answer = node.command("worker", "echoByHand", [PAYLOAD, headers]);
  void answer.then(() => span.setAttribute("status", "completed").end());
  return answer;
}

export function echoByHand([input, headers]: readonly [unknown, object]): unknown {
  const parent = propagation.extract(ROOT_CONTEXT, headers);
  tracer
    .startSpan("handle echo", { kind: SpanKind.SERVER, attributes }, parent)
    .setAttribute("status", "completed")
    .end();
  return input;
}
