/** Chooses the number of copies of new streams: three by default, or one where three are not to be had. */
import type { Clock } from "../base/time/clock.js";
import type { StreamState } from "./jet-stream-api.js";
import { replicateCommand, SAFE_REPLICAS } from "./jet-stream-cluster.js";
import { type ApiError, isPassing, lacksServers } from "./jet-stream-failures.js";

/** How long a cluster that is starting gets to find its third server. */
const CLUSTER_START_MS = 5_000;

export class StreamReplication {
  /** The number of copies to ask for. */
  readonly replicas: number;
  readonly #clock: Clock;
  readonly #isRequired: boolean;
  readonly #warnedStreams = new Set<string>();
  #firstRejection: { readonly atMs: number; readonly description: string } | null = null;

  /** A number that the user has given is never lowered. */
  constructor(clock: Clock, given?: number) {
    this.replicas = given ?? SAFE_REPLICAS;
    this.#isRequired = given !== undefined;
    this.#clock = clock;
  }

  afterRejection(error: ApiError): "oneCopy" | "retry" | "fail" {
    if (isPassing(error)) return "retry";
    if (this.#isRequired) return "fail";
    const nowMs = this.#clock.now();
    this.#firstRejection ??= { atMs: nowMs, description: error.description };
    return lacksServers(error) && nowMs - this.#firstRejection.atMs < CLUSTER_START_MS ? "retry" : "oneCopy";
  }

  /** Returns a warning the first time that a stream is seen with too few copies, and otherwise null. */
  takeWarning(stream: string, { replicas, isClustered }: StreamState): string | null {
    const wanted = isClustered || this.#isRequired ? this.replicas : 1;
    if (replicas >= wanted || this.#warnedStreams.has(stream)) return null;
    this.#warnedStreams.add(stream);
    const copies = replicas === 1 ? "one copy" : `${replicas} copies`;
    const why = this.#firstRejection === null ? "" : ` (the server rejected more: ${this.#firstRejection.description})`;
    return `the stream ${stream} has ${copies} instead of ${wanted}${why}; run "${replicateCommand(stream, wanted)}"`;
  }
}
