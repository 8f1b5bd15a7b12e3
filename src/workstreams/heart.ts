/** An attempt's heartbeats, and its answers to the guardian. */
import { bytesOfData } from "../../machines/state/plain-data.js";
import { type GuardianQuery, STATUS_BYTES_MAX } from "../../machines/workstreams/requests.js";
import { invalidData } from "../base/data-checks.js";
import { callListener, surface } from "../base/mishaps.js";
import { callable } from "../base/option-checks.js";
import type { AttemptPort } from "./attempt-port.js";
import { copyOf } from "./copy.js";
import { surfaceUnlessOver } from "./line.js";
import type { RunningWorkstream } from "./running-workstream.js";
import { repeat } from "./waiting.js";
import { SerialQueue } from "../base/async/serial-queue.js";

export class Heart {
  /** The latest that was reported. */
  status: unknown;
  /** It says nothing by itself. */
  isMuted = false;
  readonly #port: AttemptPort;
  readonly #beats = new SerialQueue();
  #hasProgressed = false;
  /** How many promises are pending that count as progress. */
  #pendingCount = 0;
  /** The guardian waits to hear of progress. */
  #isAsked = false;
  #listener: (query: GuardianQuery) => unknown = () => {};

  constructor(port: AttemptPort) {
    this.#port = port;
    const { protocols, heartbeatIntervalMs: everyMs } = port.settings;
    repeat(() => (protocols.includes("heartbeat") ? this.#beatByItself() : this.#tellProgress()), { ...port, everyMs });
  }

  readonly report: RunningWorkstream["report"] = (status) => {
    if (status !== undefined) this.status = checked(status);
    this.#hasProgressed = true;
    if (this.#isAsked) void this.#beatByItself();
    this.#isAsked = false;
  };

  readonly heartbeat: RunningWorkstream["heartbeat"] = async (status, wait) => {
    this.report(status);
    await this.#port.within(wait, () => this.#beat());
  };

  readonly onQuery: RunningWorkstream["onQuery"] = (listener) => {
    this.#listener = callable("listener", listener);
  };

  /** Counts the whole time until `work` settles as progress, and returns it. */
  countAsProgress<Value>(work: Promise<Value>): Promise<Value> {
    const end = (): void => {
      this.#pendingCount--;
      this.report();
    };
    this.#pendingCount++;
    this.report();
    work.then(end, end);
    return work;
  }

  answer(query: GuardianQuery): void {
    if (this.isMuted) return;
    this.#isAsked = false;
    callListener(this.#listener, query, (thrown) => surface(thrown, `onQuery of workstream ${this.#port.id} failed`));
    // Only what it achieves from now on speaks against a deadlock.
    if (query.cause === "deadlock") this.#hasProgressed = this.#pendingCount > 0;
    this.#isAsked = true;
    void this.#beatByItself();
  }

  async #beatByItself(): Promise<void> {
    if (!this.isMuted) await this.#beat().catch(surfaceUnlessOver);
  }

  /** The guardian needs it also without heartbeats: it may spare another stream for it. */
  async #tellProgress(): Promise<void> {
    if (this.#hasProgressed && !this.isMuted) await this.#beat({}).catch(surfaceUnlessOver);
  }

  #beat(told: { readonly status?: unknown } = { status: this.status }): Promise<unknown> {
    const beat = { ...told, hasProgressed: this.#hasProgressed };
    this.#hasProgressed = this.#pendingCount > 0;
    return this.#beats.run(() => this.#port.say("attempt.beat", beat));
  }
}

/** A status that cannot travel is refused now: later it would silence the heartbeats. */
function checked(status: unknown): unknown {
  const copy = copyOf("status", status);
  if (bytesOfData(copy) <= STATUS_BYTES_MAX) return copy;
  throw invalidData("status", status, `plain data of at most ${STATUS_BYTES_MAX} bytes`);
}
