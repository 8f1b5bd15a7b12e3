/** The public subpath `fractal-tree/prometheus`. */
export { prometheusMetrics } from "./operations/telemetry/prometheus.js";
export type { PrometheusMetrics } from "./operations/telemetry/prometheus.js";
export type { MetricsOptions } from "./operations/telemetry/recorder.js";
