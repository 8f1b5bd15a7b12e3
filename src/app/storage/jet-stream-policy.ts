/**
 * What an application adds to its logs in JetStream: it warns of streams with too few copies, fails instead of starting
 * over in a lost stream, and leaves a server that is split from its cluster.
 */
import type { StreamPolicy, StreamState } from "../../log/jet-stream-api.js";
import { PassingFailure } from "../../log/jet-stream-failures.js";
import { StreamReplication } from "../../log/jet-stream-replication.js";
import type { ResolvedAppOptions } from "../options/options.js";
import { lossError } from "./jet-stream-losses.js";

/** The first failure shows seconds after a cut. This much later, a majority of servers has elected its leaders. */
const ELECTION_MS = 7_000;

export class AppStreamPolicy implements StreamPolicy {
  /** Resolves when a stream is lost while the replica runs. */
  readonly lost: Promise<Error>;
  readonly #options: ResolvedAppOptions;
  readonly #replication: StreamReplication;
  readonly #leaveServer: () => void;
  readonly #existing = new Set<string>();
  readonly #written = new Set<string>();
  /** Since when each of these streams has seemed lost. */
  readonly #goneSinceMs = new Map<string, number>();
  #reportLoss!: (error: Error) => void;
  #failingSinceMs: number | null = null;

  constructor(options: ResolvedAppOptions, leaveServer: () => void) {
    this.#replication = new StreamReplication(options.parts.jetStream?.replicas);
    this.#options = options;
    this.#leaveServer = leaveServer;
    this.lost = new Promise((resolve) => (this.#reportLoss = resolve));
  }

  inspected(stream: string, state: StreamState): void {
    this.#existing.add(stream);
    if (state.last > 0) this.#written.add(stream);
    const warning = this.#replication.takeWarning(stream, state);
    if (warning === null) return;
    const { name: app, logger } = this.#options;
    const { replicas } = state;
    logger.warn(
      { event: "app.streamUnderReplicated", app, stream, replicas, wanted: this.#replication.replicas },
      `${warning}, or accept the risk with parts.jetStream.replicas: ${replicas}`,
    );
  }

  /** A server that has just started or taken over may report less than it has, so a loss must last for `failoverMs`. */
  assertKept(log: string, stream: string, state: StreamState | null, hasRead: boolean): void {
    const wasWritten = hasRead || this.#written.has(stream);
    const isGone = state === null ? this.#existing.has(stream) : state.last === 0 && wasWritten;
    if (!isGone) return void this.#goneSinceMs.delete(stream);
    const { name: app, clock, failoverMs } = this.#options;
    const sinceMs = this.#goneSinceMs.get(stream) ?? clock.now();
    this.#goneSinceMs.set(stream, sinceMs);
    if (clock.now() - sinceMs >= failoverMs) this.#reportLoss(lossError([log], app));
    throw new PassingFailure(`the stream ${stream} is missing or empty`);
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
