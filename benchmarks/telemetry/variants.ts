/** The ways to measure that the benchmark `telemetry` compares. */
import type { Telemetry } from "fractal-tree";
import { prometheusMetrics } from "fractal-tree/prometheus";

export const NONE = "no telemetry";
export const SAMPLED = "traces, sampleRatio 0.01";
export const METRICS = "Prometheus metrics";
export const BY_HAND = "floor: the same spans by hand";
export const CONTEXT = "no telemetry, context manager";
export const SAMPLED_IN_CONTEXT = `${SAMPLED}, context manager`;

export const VARIANTS: Readonly<Record<string, () => Promise<Telemetry | readonly []>>> = {
  [NONE]: async () => [],
  [SAMPLED]: () => traces({ sampleRatio: 0.01 }),
  [BY_HAND]: () => traces({}).then(() => []),
  [CONTEXT]: () => traces({ hasContext: true }).then(() => []),
  [SAMPLED_IN_CONTEXT]: () => traces({ sampleRatio: 0.01, hasContext: true }),
  "traces, the SDK's sampler at 0.01": () => traces({ sdkRatio: 0.01 }),
  [METRICS]: async () => prometheusMetrics(),
};

async function traces({ sampleRatio = 1, sdkRatio = 1, hasContext = false }): Promise<Telemetry> {
  const sdk = await import("@opentelemetry/sdk-trace-node");
  const { openTelemetryTraces } = await import("fractal-tree/opentelemetry");
  const exporter = new sdk.InMemorySpanExporter();
  setInterval(() => exporter.reset(), 100).unref();
  const batches = new sdk.BatchSpanProcessor(exporter);
  const sampler = new sdk.ParentBasedSampler({ root: new sdk.TraceIdRatioBasedSampler(sdkRatio) });
  const provider = new sdk.NodeTracerProvider({ sampler, spanProcessors: [batches] });
  provider.register(hasContext ? {} : { contextManager: null });
  // AsyncLocalStorage follows promises from its first use on, as in a process that traces anything at all.
  provider.getTracer("bench").startActiveSpan("start", (span) => span.end());
  return openTelemetryTraces({ sampleRatio });
}
