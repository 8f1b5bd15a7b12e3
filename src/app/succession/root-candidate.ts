/** A candidate for the root: it stands by, leads, and stands by again when another process has taken over. */
import { sleep } from "../../base/async/sleep.js";
import { withCode } from "../../base/mishaps.js";
import type { Node } from "../../node-api/node.js";
import { onAbort } from "../../base/shared-listeners.js";

export interface RootCandidatePort {
  /** Creates a root with `hosting(log, { onSurety })`, whose `start` waits for the election. */
  create(onSurety: (isSure: boolean) => void): Node;
  standing?(): void;
  leading(root: Node): void;
  /** The log has stopped confirming this root's writes, or confirms them again. */
  suretyChanged(isSure: boolean): void;
}

/** Between two candidacies, so that a root which no log has elected is not fought at full speed, in milliseconds. */
const PAUSE_MS = 1_000;

export class RootCandidate {
  readonly #port: RootCandidatePort;
  #root: Node | null = null;
  #isSure = true;

  constructor(port: RootCandidatePort) {
    this.#port = port;
  }

  /** The root while this process leads, and null while it stands by. */
  get root(): Node | null {
    return this.#root;
  }

  /** False while this process leads and the log confirms no writes. */
  get isSure(): boolean {
    return this.#root === null || this.#isSure;
  }

  /** Runs until the signal aborts. @throws NodeNotStartedError when the log cannot be used */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      this.#isSure = true;
      const node = this.#port.create((isSure) => this.#port.suretyChanged((this.#isSure = isSure)));
      await this.#stand(node, signal);
      await sleep(node.clock, PAUSE_MS, signal);
    }
  }

  async #stand(candidate: Node, signal: AbortSignal): Promise<void> {
    await using node = candidate;
    using _ = { [Symbol.dispose]: onAbort(signal, () => void node.stop({ reason: "signal" })) };
    this.#port.standing?.();
    await node.start();
    if (node.epoch === "") return;
    this.#root = node;
    this.#port.leading(node);
    const reason = await node.ended;
    this.#root = null;
    if (reason === "transportClosed")
      throw withCode(
        new Error("the connection to NATS was closed and will not reconnect; restart this process"),
        "TRANSPORT_CLOSED",
      );
  }
}
