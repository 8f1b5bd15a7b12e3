/** Measures the clocks of the nodes that host durable actors, whose own answers do not say what time it is. */
import { nodeOperations } from "../../../inspection/operating/node-operations.js";
import type { Source } from "../source.js";
import { narrowed, type OffsetRange, offsetRange } from "./clocks.js";

interface Measurement {
  readonly atMs: number;
  readonly offset: Promise<OffsetRange | null>;
}

const MEASURE_EVERY_MS = 2_000;
const HOSTS_MAX = 200;

export class HostClocks {
  readonly #source: Pick<Source, "endpoint" | "within">;
  readonly #latest = new Map<string, Measurement>();

  constructor(source: Pick<Source, "endpoint" | "within">) {
    this.#source = source;
  }

  /** Never rejects. Null for a host that has never answered. */
  async offsetOf(host: string): Promise<OffsetRange | null> {
    const atMs = this.#source.endpoint.clock.now();
    let latest = this.#latest.get(host);
    if (latest === undefined || atMs - latest.atMs >= MEASURE_EVERY_MS) {
      latest = { atMs, offset: this.#measure(host, latest) };
      if (this.#latest.size >= HOSTS_MAX) this.#latest.clear();
      this.#latest.set(host, latest);
    }
    return await latest.offset;
  }

  async #measure(host: string, before: Measurement | undefined): Promise<OffsetRange | null> {
    const { endpoint, within } = this.#source;
    const known = (await before?.offset) ?? null;
    try {
      const askedAtMs = endpoint.clock.wallNow();
      const { atMs } = await endpoint.call(host, nodeOperations.detail, undefined, within);
      if (!Number.isFinite(atMs)) return known;
      return narrowed(known, offsetRange(atMs, askedAtMs, endpoint.clock.wallNow()));
    } catch {
      return known;
    }
  }
}
