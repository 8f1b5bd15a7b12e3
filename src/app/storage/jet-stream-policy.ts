/**
 * What an application adds to its logs in JetStream: it settles for one copy where three are not to be had, warns of
 * streams that are lost or have too few copies, and leaves a server that is split from its cluster.
 */
import type { StreamPolicy, StreamState } from "../../log/jet-stream-api.js";
import type { ApiError } from "../../log/jet-stream-failures.js";
import { StreamReplication } from "../../log/jet-stream-replication.js";
import type { ResolvedAppOptions } from "../options/options.js";

/** The first failure shows seconds after a cut. This much later, a majority of servers has elected its leaders. */
const ELECTION_MS = 7_000;

export class AppStreamPolicy implements StreamPolicy {
  /** The number of copies of a new stream. */
  readonly replicas: number;
  readonly #options: ResolvedAppOptions;
  readonly #replication: StreamReplication;
  readonly #leaveServer: () => void;
  #failingSinceMs: number | null = null;

  constructor(options: ResolvedAppOptions, leaveServer: () => void) {
    this.#replication = new StreamReplication(options.clock, options.parts.jetStream?.replicas);
    this.replicas = this.#replication.replicas;
    this.#options = options;
    this.#leaveServer = leaveServer;
  }

  afterRejection(error: ApiError): "oneCopy" | "retry" | "fail" {
    return this.#replication.afterRejection(error);
  }

  inspected(stream: string, state: StreamState): void {
    const warning = this.#replication.takeWarning(stream, state);
    if (warning === null) return;
    const { name: app, logger } = this.#options;
    const { replicas } = state;
    logger.warn(
      { event: "app.streamUnderReplicated", app, stream, replicas, wanted: this.replicas },
      `${warning}, or accept the risk with parts.jetStream.replicas: ${replicas}`,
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
