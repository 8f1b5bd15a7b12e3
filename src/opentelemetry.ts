/** The public subpath `fractal-tree/opentelemetry`. It needs the package `@opentelemetry/api`. */
export { openTelemetryMetrics } from "./telemetry/otel-metrics.js";
export { openTelemetryTraces } from "./telemetry/otel-traces.js";
export type { OpenTelemetryMetricsOptions } from "./telemetry/otel-metrics.js";
export type { OpenTelemetryTracesOptions } from "./telemetry/otel-traces.js";
