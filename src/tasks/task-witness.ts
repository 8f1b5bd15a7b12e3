/**
 * Hands the trail to a sink of the user's.
 *
 * TN1. The board hears how far a sink has got only after the sink has taken it: after a crash entries come again, and none is left out.
 */
import { exponentialDelayMs } from "../../machines/state/exponential-delay.js";
import type { TrailEntry } from "../../machines/tasks/reading/descriptions.js";
import { codeOf, surface } from "../base/mishaps.js";
import { onAbort } from "../base/shared-listeners.js";
import type { HostWaitOptions } from "../coordination/client/client.js";
import type { RemoteBoard } from "./client/task-board.js";
import type { TaskTrail } from "./task-trail.js";

/** Takes entries, oldest first. If it throws it gets the same again, a little later. */
export type WitnessSink = (entries: readonly TrailEntry[]) => unknown;

export interface WitnessOptions {
  /**
   * The name under which the root stores this subscriber's position in the audit log. Each subscriber needs its own.
   * @default the node's path
   */
  readonly name?: string;
  /** Only entries whose operation starts with this, such as `task.`, `worker.` or `blocker.reported`. @default all */
  readonly what?: string;
}

export interface Witness extends AsyncDisposable {
  /** Hands over what has happened until now, unless the sink fails, and ends. Idempotent. */
  close(wait?: HostWaitOptions): Promise<void>;
}

interface WitnessPort extends Required<WitnessOptions> {
  readonly board: RemoteBoard;
  readonly trail: TaskTrail;
  readonly sink: WitnessSink;
}

export class TrailWitness implements Witness {
  readonly #port: WitnessPort;
  readonly #closing = new AbortController();
  readonly #done: Promise<void>;
  #after: number;
  #failures = 0;

  constructor(port: WitnessPort, after: number) {
    this.#port = port;
    this.#after = after;
    this.#done = this.#run().catch((error: unknown) => this.#complain(error));
  }

  close(wait?: HostWaitOptions): Promise<void> {
    this.#closing.abort();
    return this.#port.board.within(wait, () => this.#done);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      await this.#hand({ isLive: true, signal }).catch((error: unknown) => this.#complain(error));
      if (!signal.aborted) await this.#pause();
    }
    await this.#hand({});
  }

  async #hand(options: { readonly isLive?: boolean; readonly signal?: AbortSignal }): Promise<void> {
    const { board, trail, sink, name, what } = this.#port;
    for await (const { entries, last } of trail.pages({ ...options, what, after: this.#after })) {
      if (entries.length > 0) await sink(entries);
      this.#after = last;
      this.#failures = 0;
      await board.insist({ type: "trail.confirm", name, last }); // TN1
    }
  }

  /** @throws NodeEndedError */
  async #pause(): Promise<void> {
    const { board } = this.#port;
    const { lease } = await board.line();
    const pauseMs = exponentialDelayMs(250, 30_000, this.#failures++);
    const forgets = [lease.keep()];
    await new Promise<void>((resolve) => {
      const timer = board.clock.setTimeout(resolve, this.#closing.signal.aborted ? 0 : pauseMs);
      forgets.push(onAbort(lease.signal, resolve), onAbort(this.#closing.signal, resolve), () =>
        board.clock.clearTimeout(timer),
      );
    });
    for (const forget of forgets) forget();
  }

  #complain(error: unknown): void {
    if (codeOf(error) !== "NODE_ENDED")
      surface(error, `the audit log subscriber ${this.#port.name} failed; its entries stay in the audit log`);
  }
}
