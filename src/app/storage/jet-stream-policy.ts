/**
 * What an application adds to its logs in JetStream: it settles for one copy where three are not to be had, warns of
 * streams that are lost or have too few copies, and leaves a server that is split from its cluster.
 */
import type { StreamPolicy, StreamState } from "../../log/jet-stream-api.js";
import { replicateCommand, SAFE_REPLICAS } from "../../log/jet-stream-cluster.js";
import { type ApiError, isPassing, lacksServers } from "../../log/jet-stream-failures.js";
import type { ResolvedAppOptions } from "../options/options.js";

/** How long a cluster that is starting gets to find its third server. */
const CLUSTER_START_MS = 5_000;
/** The first failure shows seconds after a cut. This much later, a majority of servers has elected its leaders. */
const ELECTION_MS = 7_000;

export class AppStreamPolicy implements StreamPolicy {
  /** The number of copies of a new stream. */
  readonly replicas: number;
  readonly #options: ResolvedAppOptions;
  readonly #isRequired: boolean;
  readonly #leaveServer: () => void;
  readonly #warnedStreams = new Set<string>();
  #firstRejection: { readonly atMs: number; readonly description: string } | null = null;
  #failingSinceMs: number | null = null;

  constructor(options: ResolvedAppOptions, leaveServer: () => void) {
    const given = options.parts.jetStream?.replicas;
    this.replicas = given ?? SAFE_REPLICAS;
    this.#isRequired = given !== undefined;
    this.#options = options;
    this.#leaveServer = leaveServer;
  }

  afterRejection(error: ApiError): "oneCopy" | "retry" | "fail" {
    if (isPassing(error)) return "retry";
    if (this.#isRequired) return "fail";
    const nowMs = this.#options.clock.now();
    this.#firstRejection ??= { atMs: nowMs, description: error.description };
    return lacksServers(error) && nowMs - this.#firstRejection.atMs < CLUSTER_START_MS ? "retry" : "oneCopy";
  }

  inspected(stream: string, { replicas, isClustered }: StreamState): void {
    const wanted = isClustered || this.#isRequired ? this.replicas : 1;
    if (replicas >= wanted || this.#warnedStreams.has(stream)) return;
    this.#warnedStreams.add(stream);
    const { name: app, logger } = this.#options;
    const copies = replicas === 1 ? "one copy" : `${replicas} copies`;
    const why = this.#firstRejection === null ? "" : ` (the server rejected more: ${this.#firstRejection.description})`;
    logger.warn(
      { event: "app.streamUnderReplicated", app, stream, replicas, wanted },
      `the stream ${stream} has ${copies} instead of ${wanted}${why}; run "${replicateCommand(stream, wanted)}", or accept the risk with parts.jetStream.replicas: ${replicas}`,
    );
  }

  lost(stream: string, evidence: string): void {
    const { name: app, logger } = this.#options;
    logger.warn(
      { event: "app.streamLost", app, stream },
      `the stream ${stream} has lost its data: ${evidence}; ${app} continues without that data, so check the disks of the NATS servers, and restore a backup if you need it`,
    );
  }

  progressed(): void {
    this.#failingSinceMs = null;
  }

  /** A server that is split from its cluster still answers pings, so the transport sees no reason to leave it. */
  unanswered(): void {
    const nowMs = this.#options.clock.now();
    this.#failingSinceMs ??= nowMs;
    if (nowMs - this.#failingSinceMs < ELECTION_MS) return;
    this.#failingSinceMs = null;
    this.#leaveServer();
  }
}
