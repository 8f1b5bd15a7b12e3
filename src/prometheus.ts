/** The public subpath `fractal-tree/prometheus`. */
export { prometheusMetrics } from "./telemetry/prometheus.js";
export type { PrometheusMetrics } from "./telemetry/prometheus.js";
export type { MetricsOptions } from "./telemetry/recorder.js";
