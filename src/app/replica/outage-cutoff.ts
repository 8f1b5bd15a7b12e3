/**
 * Shortens the stop of a replica whose storage is down. A handover needs the storage, so the stop would otherwise use
 * all of its time. Running user code keeps its time: the storage may be back when the code has finished.
 */
import { sleep } from "../../base/async/sleep.js";
import { abandonedHandlersOf } from "../../tree/node/core/abandoned-handlers.js";
import { addService } from "../../tree/node/core/services.js";
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import type { Node } from "../../node-api/node.js";
import { ownSlotsOf, withOwnSlots } from "../../tasks/worker/own-slots.js";
import type { ResolvedAppOptions } from "../options/options.js";
import { timeoutsOf } from "../options/timeouts.js";
import type { Handlers } from "../../node-api/replica-context.js";

/** Between two pings of the storage, in milliseconds. Most stops end before the first. */
const PING_MS = 500;
/** What remains for the node's `onStop` hooks after the cutoff, in milliseconds. */
const HOOKS_MS = 1_000;

type Ping = (timeoutMs: number) => Promise<unknown>;

const cutOff = new WeakSet<ResolvedAppOptions>();

/** Whether the replica with these options has logged `app.handoverSkipped`. */
export function hasSkippedHandover(options: ResolvedAppOptions): boolean {
  return cutOff.has(options);
}

export class OutageCutoff {
  readonly #node: Node;
  readonly #options: ResolvedAppOptions;
  readonly #ended = new AbortController();
  #running = 0;

  /** Without `ping`, a stop is never shortened. */
  constructor(node: Node, options: ResolvedAppOptions, ping: Ping | undefined) {
    this.#node = node;
    this.#options = options;
    void node.ended.then(() => this.#ended.abort());
    if (ping !== undefined) addService(node, { drain: async () => void this.#watch(ping) });
  }

  /** Returns handlers that count as running user code. */
  track<Argument>(handlers: Handlers<Argument>): Handlers<Argument> {
    const tracked = Object.entries(handlers).map(([type, run]) => {
      const call = (argument: Argument): unknown => this.#count(run(argument));
      return [type, withOwnSlots(call, ownSlotsOf(run))] as const;
    });
    return Object.fromEntries(tracked);
  }

  #count(result: unknown): unknown {
    return result instanceof Promise ? this.#countUntilSettled(result) : result;
  }

  /** It must be the promise's only waiter: a second one would end the stack traces that `SlotMonitor` reads. */
  async #countUntilSettled(result: Promise<unknown>): Promise<unknown> {
    this.#running++;
    try {
      return await result;
    } finally {
      this.#running--;
    }
  }

  /** The result of an abandoned handler no longer counts, so nothing waits for it. */
  get #isWorking(): boolean {
    const core = coreOf(this.#node);
    const abandoned = core === undefined ? [] : abandonedHandlersOf(core).filter(({ kind }) => kind !== "invocation");
    return this.#running > abandoned.length || this.#node.status.running > 0;
  }

  async #watch(ping: Ping): Promise<void> {
    const { clock } = this.#node;
    const { signal } = this.#ended;
    const { silenceMs } = timeoutsOf(this.#options);
    for (let sinceMs = clock.now(); clock.now() - sinceMs < silenceMs;) {
      await sleep(clock, PING_MS, signal);
      if (signal.aborted) return;
      if (this.#isWorking || (await succeeds(ping(silenceMs)))) sinceMs = clock.now();
    }
    if (signal.aborted) return;
    const { name: app, logger } = this.#options;
    logger.warn({ event: "app.handoverSkipped", app }, "the storage is down, so this replica stops without a handover");
    cutOff.add(this.#options);
    await this.#node.stop({ timeoutMs: HOOKS_MS });
  }
}

function succeeds(promise: Promise<unknown>): Promise<boolean> {
  return promise.then(
    () => true,
    () => false,
  );
}
