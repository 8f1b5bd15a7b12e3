/** Measures the clocks of the nodes that host durable actors, whose own answers do not say what time it is. */
import { nodeOperations } from "../../../tree/node/operating/node-operations.js";
import type { Source } from "../../observe/source.js";
import { narrowed, type OffsetRange, offsetRange } from "./clocks.js";

interface Measurement {
  readonly atMs: number;
  readonly offset: Promise<OffsetRange | null>;
}

const MEASURE_EVERY_MS = 2_000;
const HOSTS_MAX = 200;
const NO_OFFSET = { minMs: 0, maxMs: 0 };

export class HostClocks {
  readonly #source: Pick<Source, "endpoint" | "within">;
  readonly #latest = new Map<string, Measurement>();

  constructor(source: Pick<Source, "endpoint" | "within">) {
    this.#source = source;
  }

  /** Never rejects. The clock of a host that has never answered counts as right. */
  async offsetOf(host: string): Promise<OffsetRange> {
    const atMs = this.#source.endpoint.clock.now();
    let latest = this.#latest.get(host);
    if (latest === undefined || atMs - latest.atMs >= MEASURE_EVERY_MS) {
      latest = { atMs, offset: this.#measure(host, latest) };
      if (this.#latest.size >= HOSTS_MAX) this.#latest.clear();
      this.#latest.set(host, latest);
    }
    return (await latest.offset) ?? NO_OFFSET;
  }

  async #measure(host: string, before: Measurement | undefined): Promise<OffsetRange | null> {
    const { endpoint, within } = this.#source;
    const known = (await before?.offset) ?? null;
    try {
      const askedAtMs = endpoint.clock.wallNow();
      const { atMs } = await endpoint.call(host, nodeOperations.detail, undefined, within);
      return narrowed(known, offsetRange(atMs, askedAtMs, endpoint.clock.wallNow()));
    } catch {
      return known;
    }
  }
}
