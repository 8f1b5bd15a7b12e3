/** Metrics in Prometheus' text format, version 0.0.4. */
import type { HttpResponse } from "../../nodes/health.js";
import { textOf } from "../../base/mishaps.js";
import type { Telemetry } from "../../node-api/node.js";
import { METRIC_NAMES, type MetricName, METRICS, prometheusName } from "./catalogue.js";
import { type Labels, type MetricsOptions, Recorder, resolveMetricsOptions, type Series } from "./recorder.js";

export interface PrometheusMetrics extends Telemetry {
  /** All metrics as they are now. It may be appended to the text of another registry. */
  text(): Promise<string>;
  /** Answers any HTTP request with `text()`. */
  readonly handler: (request: unknown, response: HttpResponse) => void;
  /** Answers a request for `path` (`/metrics` by default). Returns false for any other request, which it leaves alone. */
  readonly serve: (request: { readonly url?: string | undefined }, response: HttpResponse, path?: string) => boolean;
}

/**
 * Counts and times what the nodes do that are given it as `telemetry`. Make one for each process.
 *
 * @throws InvalidOptionError
 * @example
 * ```ts
 * const metrics = prometheusMetrics();
 * createNode({ path: "shop", transport: memoryTransport(), telemetry: metrics });
 * createServer(metrics.handler).listen(9464, "127.0.0.1");
 * ```
 */
export function prometheusMetrics(options: MetricsOptions = {}): PrometheusMetrics {
  const resolved = resolveMetricsOptions(options, []);
  const tallies: Tally[] = [];
  const recorder = new Recorder(resolved, (metric, labels) => {
    const tally = new Tally(metric, labels, METRICS[metric].type === "histogram" ? resolved.bucketsSeconds : []);
    tallies.push(tally);
    return tally;
  });
  const text = async (): Promise<string> => {
    const gauges = (await recorder.gauges()).map(({ metric, labels, value }) => new Tally(metric, labels, [], value));
    return toText([...tallies, ...gauges]);
  };
  const { begin, sample, attach } = recorder;
  const serve: PrometheusMetrics["serve"] = ({ url }, response, path = "/metrics") => {
    if (url?.split("?")[0] !== path) return false;
    answer(response, text());
    return true;
  };
  return { begin, sample, attach, text, serve, handler: (_, response) => answer(response, text()) };
}

function answer(response: HttpResponse, text: Promise<string>): void {
  const send = (status: number, body: string): void => {
    response.writeHead(status, { "content-type": "text/plain; version=0.0.4; charset=utf-8" });
    response.end(body);
  };
  text
    .then(
      (body) => send(200, body),
      (error: unknown) => send(500, textOf(error)),
    )
    .catch(() => {}); // somebody else has answered meanwhile, such as a framework's timeout
}

class Tally implements Series {
  readonly metric: MetricName;
  readonly #labels: string;
  readonly #bounds: readonly number[];
  /** For each bound, and one for what is above all. */
  readonly #counts: Float64Array;
  #sum: number;

  constructor(metric: MetricName, labels: Labels, bounds: readonly number[], sum = 0) {
    this.metric = metric;
    this.#labels = Object.entries(labels).map(formatLabel).join(",");
    this.#bounds = bounds;
    this.#counts = new Float64Array(bounds.length + 1);
    this.#sum = sum;
  }

  record(value: number): void {
    let place = 0;
    while (value > (this.#bounds[place] ?? Infinity)) place++;
    (this.#counts[place] as number)++;
    this.#sum += value;
  }

  lines(name: string): readonly string[] {
    if (METRICS[this.metric].type !== "histogram") return [`${name}{${this.#labels}} ${this.#sum}`];
    let total = 0;
    const buckets = Array.from(
      this.#counts,
      (count, place) => `${name}_bucket{${this.#labels},le="${this.#bounds[place] ?? "+Inf"}"} ${(total += count)}`,
    );
    return [...buckets, `${name}_sum{${this.#labels}} ${this.#sum}`, `${name}_count{${this.#labels}} ${total}`];
  }
}

function formatLabel([name, value]: readonly [string, string]): string {
  return `${name}="${value.replaceAll(/["\\]/g, "\\$&").replaceAll("\n", "\\n")}"`;
}

function toText(tallies: readonly Tally[]): string {
  const families = METRIC_NAMES.map((metric) => {
    const [name, { help, type }] = [prometheusName(metric), METRICS[metric]];
    const lines = tallies.filter((tally) => tally.metric === metric).flatMap((tally) => tally.lines(name));
    return lines.length === 0 ? "" : `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${lines.join("\n")}\n`;
  });
  return families.join("");
}
