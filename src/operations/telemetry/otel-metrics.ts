/** The metrics of the catalogue as instruments of OpenTelemetry. */
import { type Meter, type MeterProvider, type MetricOptions, metrics, type ObservableGauge } from "@opentelemetry/api";
import type { Telemetry } from "../../node-api/node.js";
import { withMethods } from "../../base/option-checks.js";
import { METRIC_NAMES, type MetricName, METRICS, openTelemetryName } from "./catalogue.js";
import { type MetricsOptions, Recorder, resolveMetricsOptions } from "./recorder.js";

export interface OpenTelemetryMetricsOptions extends MetricsOptions {
  /**
   * The OpenTelemetry provider that receives the metrics. @default the global one, which must be registered before this
   * call
   */
  readonly meterProvider?: MeterProvider;
}

/**
 * Records the same metrics as `prometheusMetrics` with OpenTelemetry's SDK. Make one for each process.
 *
 * @throws InvalidOptionError
 * @example
 * ```ts
 * createNode({ path: "shop", transport: memoryTransport(), telemetry: openTelemetryMetrics() });
 * ```
 */
export function openTelemetryMetrics(options: OpenTelemetryMetricsOptions = {}): Telemetry {
  const resolved = resolveMetricsOptions(options, ["meterProvider"]);
  const meter = withMethods("meterProvider", options.meterProvider ?? metrics, ["getMeter"]).getMeter("fractal-tree");
  const advice = { explicitBucketBoundaries: [...resolved.bucketsSeconds] };
  const recorder = new Recorder(resolved, (metric, labels) => {
    if (METRICS[metric].type === "counter") {
      const counter = meter.createCounter(openTelemetryName(metric), describe(metric));
      return { record: (value) => counter.add(value, labels) };
    }
    const histogram = meter.createHistogram(openTelemetryName(metric), { ...describe(metric), advice });
    return { record: (value) => histogram.record(value, labels) };
  });
  observeGauges(meter, recorder);
  return recorder;
}

function observeGauges(meter: Meter, recorder: Recorder): void {
  const names = METRIC_NAMES.filter((name) => METRICS[name].type === "gauge");
  const gauges = new Map(
    names.map((name) => [name, meter.createObservableGauge(openTelemetryName(name), describe(name))]),
  );
  let before: Awaited<ReturnType<Recorder["gauges"]>> = [];
  meter.addBatchObservableCallback(
    async (result) => {
      const now = await recorder.gauges();
      // The SDK may repeat the last value of a series that is gone, such as that of a state that was left.
      const gone = before.map(({ metric, labels }) => ({ metric, labels, value: 0 }));
      before = now;
      for (const { metric, labels, value } of [...gone, ...now])
        result.observe(gauges.get(metric) as ObservableGauge, value, labels);
    },
    [...gauges.values()],
  );
}

function describe(metric: MetricName): MetricOptions {
  return { description: METRICS[metric].help, unit: METRICS[metric].unit };
}
