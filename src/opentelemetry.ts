/** The public subpath `fractal-tree/opentelemetry`. It needs the package `@opentelemetry/api`. */
export { openTelemetryMetrics } from "./operations/telemetry/otel-metrics.js";
export { openTelemetryTraces } from "./operations/telemetry/otel-traces.js";
export type { OpenTelemetryMetricsOptions } from "./operations/telemetry/otel-metrics.js";
export type { OpenTelemetryTracesOptions } from "./operations/telemetry/otel-traces.js";
