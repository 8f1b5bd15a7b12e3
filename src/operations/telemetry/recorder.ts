/** Turns what nodes do into series with bounded labels. Prometheus and OpenTelemetry differ only in where the values go. */
import type { LiveEnd } from "../../actors/live/api.js";
import { InvalidOptionError } from "../../base/errors.js";
import type { Node, Telemetry } from "../../node-api/node.js";
import type { Activity, ActivityKind, Measurement, Sample } from "../../tree/node/options/activity.js";
import { list, positiveInteger, record, knownKeys } from "../../base/option-checks.js";
import type { AllNames } from "../../base/option-names.js";
import { type MetricName, METRICS } from "./catalogue.js";
import { readGauges } from "./gauges.js";
import { isPost } from "./posts.js";

export interface MetricsOptions {
  /** How many parts of a path the label `node` keeps: with 2, `shop.orders.a1` counts as `shop.orders.*`. @default 2 */
  readonly pathDepth?: number;
  /** Combinations of labels for each metric. Further ones are counted with `node` and `name` set to `(other)`. @default 500 */
  readonly seriesMax?: number;
  /** Upper bounds of the buckets of histograms, seconds, ascending. @default 16 from 0.0005 to 300 */
  readonly bucketsSeconds?: readonly number[];
}

export type Labels = Readonly<Record<string, string>>;

/** One metric with one combination of labels. */
export interface Series {
  /** Adds to a counter, or observes for a histogram. */
  record(value: number): void;
}

export interface GaugeValue {
  readonly metric: MetricName;
  readonly labels: Labels;
  readonly value: number;
}

const BUCKETS_SECONDS = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10, 30, 60, 300];
const DROPS = ["overlapped", "missed"];
const LIVE_ENDS: readonly LiveEnd[] = ["stopped", "done", "replaced", "failed"];
const OTHER = "(other)";

const TIMED: { readonly [Kind in ActivityKind]?: { readonly duration: MetricName; readonly wait?: MetricName } } = {
  call: { duration: "call.duration" },
  fanOut: { duration: "fan_out.duration" },
  handler: { duration: "handler.duration", wait: "handler.wait" },
  task: { duration: "task.duration", wait: "task.wait" },
  step: { duration: "step.duration" },
  lock: { duration: "lock.wait" },
};

const SAMPLED: Readonly<Record<Sample["kind"], MetricName>> = {
  machineStep: "machine.steps",
  actorStep: "actor.steps",
  actorEvent: "actor.events",
  actorCommit: "actor.commit.duration",
  actorTimer: "actor.timer.delay",
  scheduleTick: "schedule.ticks",
  liveStart: "live.starts",
  liveStep: "live.steps",
  liveEnd: "live.ends",
  liveBroadcast: "live.broadcasts",
  liveGap: "live.gaps",
};

const OPTIONS = ["pathDepth", "seriesMax", "bucketsSeconds"] as const;

/** @throws InvalidOptionError */
export function resolveMetricsOptions<Options extends MetricsOptions, Name extends string = never>(
  options: Options,
  more: AllNames<Options, Name, (typeof OPTIONS)[number]>,
): Required<MetricsOptions> {
  knownKeys("options", record("options", options), [...OPTIONS, ...more]);
  const { pathDepth = 2, seriesMax = 500, bucketsSeconds = BUCKETS_SECONDS } = options;
  const bounds = [...list("bucketsSeconds", bucketsSeconds)];
  if (!bounds.every((bound, place) => Number.isFinite(bound) && bound > (bounds[place - 1] ?? 0)))
    throw new InvalidOptionError("bucketsSeconds", bucketsSeconds, "ascending numbers above 0");
  return {
    pathDepth: positiveInteger("pathDepth", pathDepth),
    seriesMax: positiveInteger("seriesMax", seriesMax),
    bucketsSeconds: bounds,
  };
}

export class Recorder implements Telemetry {
  readonly #options: Required<MetricsOptions>;
  readonly #series: SeriesTable<Series>;
  /** Those that have not ended, with their label. */
  readonly #nodes = new Map<Node, string>();
  /** Most processes have one node. */
  #latest = { path: "", label: "" };

  constructor(options: Required<MetricsOptions>, open: (metric: MetricName, labels: Labels) => Series) {
    this.#options = options;
    this.#series = new SeriesTable(options.seriesMax, open);
  }

  readonly begin = (activity: Activity): Measurement | undefined => {
    const { kind, name, path, queuedMs = 0 } = activity;
    const timed = TIMED[kind];
    if (timed === undefined || isPost(activity)) return undefined;
    const node = this.#labelOf(path);
    if (timed.wait !== undefined) this.#series.of(timed.wait, [node, name]).record(queuedMs / 1_000);
    return {
      end: ({ status, route, fallback = "none" }, ms) => {
        this.#series.of(timed.duration, [node, name, status]).record(ms / 1_000);
        if (route !== undefined) this.#series.of("routed_calls", [node, route, fallback]).record(1);
      },
    };
  };

  readonly sample = ({ kind, name, path, detail, value }: Sample): void => {
    const [metric, node] = [SAMPLED[kind], this.#labelOf(path)];
    // Prometheus would see no increase at a schedule's first drop, or a kind's first failure or gap, if the series began with 1.
    if (kind === "scheduleTick") for (const drop of DROPS) this.#series.of(metric, [node, name, drop]).record(0);
    if (kind === "liveStart") for (const end of LIVE_ENDS) this.#series.of("live.ends", [node, name, end]).record(0);
    if (kind === "liveStart") this.#series.of("live.gaps", [node, name]).record(0);
    const { type, labels } = METRICS[metric];
    const series = this.#series.of(metric, labels.length > 2 ? [node, name, detail] : [node, name]);
    series.record(type === "counter" ? value : value / 1_000);
  };

  readonly attach = (node: Node): void => {
    const label = this.#labelOf(node.path);
    const count = (metric: MetricName, isOne: boolean): void => this.#series.of(metric, [label]).record(Number(isOne));
    this.#nodes.set(node, label);
    node.on("node.ended", () => this.#nodes.delete(node));
    node.on("state.changed", ({ state }) => this.#series.of("state_changes", [label, state]).record(1));
    node.on("ticket.rejected", ({ reason }) => this.#series.of("rejected_tickets", [label, reason]).record(1));
    // Other events add 0: Prometheus sees no increase in a series that begins with 1.
    node.on("child.changed", ({ state }) => count("child_deaths", state === "dead"));
    node.on("supervision.decided", ({ decision }) => {
      count("restarts", decision === "restarting" || decision === "cooling");
      count("escalations", decision === "escalated");
    });
  };

  /** As they are now, summed over the nodes that share a label. */
  async gauges(): Promise<readonly GaugeValue[]> {
    const values: GaugeValue[] = [];
    const sums = new SeriesTable(this.#options.seriesMax, (metric, labels) => {
      const sum = { metric, labels, value: 0 };
      values.push(sum);
      return sum;
    });
    const read = async ([node, label]: readonly [Node, string]): Promise<void> => {
      for (const [metric, value, ...labels] of await readGauges(node))
        sums.of(metric, [label, ...labels]).value += value;
    };
    await Promise.all(Array.from(this.#nodes, read));
    return values;
  }

  #labelOf(path: string): string {
    if (path !== this.#latest.path) {
      const kept = path.split(".", this.#options.pathDepth).join(".");
      this.#latest = { path, label: kept === path ? path : `${kept}.*` };
    }
    return this.#latest.label;
  }
}

/** A map for each label in turn: to join the labels into one key would cost more than a command. */
class Branch<Leaf> extends Map<string, Branch<Leaf>> {
  leaf: Leaf | undefined;

  grow(key: string): Branch<Leaf> {
    if (!this.has(key)) this.set(key, new Branch());
    return this.get(key) as Branch<Leaf>;
  }
}

class SeriesTable<Leaf> {
  readonly #seriesMax: number;
  readonly #open: (metric: MetricName, labels: Labels) => Leaf;
  readonly #root = new Branch<Leaf>();
  readonly #sizes = new Map<MetricName, number>();

  constructor(seriesMax: number, open: (metric: MetricName, labels: Labels) => Leaf) {
    this.#seriesMax = seriesMax;
    this.#open = open;
  }

  /** `values` are those of the metric's labels, in their order. */
  of(metric: MetricName, values: readonly string[]): Leaf {
    let branch = this.#root.get(metric);
    for (const value of values) branch = branch?.get(value);
    return branch?.leaf ?? this.#add(metric, values);
  }

  #add(metric: MetricName, values: readonly string[]): Leaf {
    const size = this.#sizes.get(metric) ?? 0;
    const isOther = (label: string): boolean => size >= this.#seriesMax && (label === "node" || label === "name");
    const labels = METRICS[metric].labels.map(
      (label, place) => [label, isOther(label) ? OTHER : (values[place] ?? "")] as const,
    );
    this.#sizes.set(metric, size + 1);
    const branch = labels.reduce((above, [, value]) => above.grow(value), this.#root.grow(metric));
    return (branch.leaf ??= this.#open(metric, Object.fromEntries(labels)));
  }
}
