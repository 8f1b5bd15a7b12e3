/** Words the warning about a stream that has fewer copies than a new one would get. */
import type { StreamState } from "./jet-stream-api.js";
import { replicateCommand, SAFE_REPLICAS } from "./jet-stream-cluster.js";

export class StreamReplication {
  /** The number of copies that a stream should have in a cluster. */
  readonly replicas: number;
  readonly #isRequired: boolean;
  readonly #warnedStreams = new Set<string>();

  constructor(given?: number) {
    this.replicas = given ?? SAFE_REPLICAS;
    this.#isRequired = given !== undefined;
  }

  /** Returns a warning the first time that a stream is seen with too few copies, and otherwise null. */
  takeWarning(stream: string, { replicas, isClustered }: StreamState): string | null {
    const wanted = isClustered || this.#isRequired ? this.replicas : 1;
    if (replicas >= wanted || this.#warnedStreams.has(stream)) return null;
    this.#warnedStreams.add(stream);
    const copies = replicas === 1 ? "one copy" : `${replicas} copies`;
    return `the stream ${stream} has ${copies} instead of ${wanted}; run "${replicateCommand(stream, wanted)}"`;
  }
}
