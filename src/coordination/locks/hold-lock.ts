/**
 * A lock that belongs to a state of a machine. A callback's cleanup cannot wait, so a lock that the user released there
 * would be free while the state's programs still ran.
 *
 * HOL1. The lock is released only after the promises that the machine has aborted by then (`aborted-work.ts`).
 * HOL2. A machine that stays in the state after `lock.lost` gets an error, so that it cannot work on without the lock.
 */
import { type AnyActorRef, type CallbackActorLogic, type EventObject, fromCallback } from "xstate";
import { whenAborted } from "../../base/async/abort.js";
import { leaseReaderOf } from "../../base/async/leased-signals.js";
import { WrongStateError } from "../../base/errors.js";
import { codeOf, textOf } from "../../base/mishaps.js";
import { abortedWorkEnded } from "../../tree/node/core/aborted-work.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { ownerOfSystem } from "../../machine-nodes/aborted-promises.js";
import type { Endpoint } from "../../node-api/node.js";
import { runtimeOf } from "../../node-api/runtime-of.js";
import { FAIL } from "../../statechart/guards/guarded-invocation.js";
import { surroundingsOf } from "../../statechart/host.js";
import { requireHost, stayingInTree } from "../../statechart/logic.js";
import { locksOfMachine, type MachineLock } from "../../statechart/machine-leases.js";
import { text } from "../client/request-checks.js";
import { locks } from "./locks.js";
import { lockStandIns, markAsHoldLock, NOT_IN_DURABLE_ACTORS, type StateLock } from "./state-lock.js";

/** The events that `holdLock` sends to its machine. `token` is the lock's fencing token. */
export type LockEvent =
  | { readonly type: "lock.held"; readonly name: string; readonly token: number }
  | { readonly type: "lock.lost"; readonly name: string };

/**
 * Actor logic that waits for the lock which its input names, sends `lock.held`, and keeps the lock while its state lasts.
 * The lock is released after the promises that the machine has aborted by then have settled, or have had their time.
 *
 * Leave the state at `lock.lost`; otherwise the invocation fails with `LeaseLostError`. It also fails if the root rejects
 * the request. A node's machine and a live actor can use it, but a durable actor cannot.
 *
 * @example
 * ```ts
 * const working = { invoke: { src: holdLock, input: "job/7" }, on: { "lock.held": ".running", "lock.lost": "idle" } };
 * ```
 */
export const holdLock: CallbackActorLogic<EventObject, string> = /* @__PURE__ */ createLogic();

function createLogic(): CallbackActorLogic<EventObject, string> {
  const logic = fromCallback<EventObject, string>(({ input, self, sendBack }) => {
    const hold = new LockHold(self, text("the input of holdLock", input), sendBack);
    void hold.run();
    return () => hold.leave();
  });
  return markAsHoldLock(stayingInTree(logic));
}

/** One invocation of `holdLock`. */
class LockHold {
  readonly #self: AnyActorRef;
  readonly #name: string;
  readonly #send: (event: LockEvent) => void;
  readonly #node: Endpoint;
  readonly #core: NodeCore;
  readonly #machineLocks: Set<MachineLock>;
  /** Aborts when the machine leaves the state. */
  readonly #left = new AbortController();

  /** @throws WrongStateError */
  constructor(self: AnyActorRef, name: string, send: (event: LockEvent) => void) {
    if (surroundingsOf(self.system).isDurable === true) throw new WrongStateError(NOT_IN_DURABLE_ACTORS);
    this.#self = self;
    this.#name = name;
    this.#send = send;
    this.#node = requireHost(self.system) as Endpoint;
    this.#core = runtimeOf(this.#node).core;
    this.#machineLocks = locksOfMachine(self.system);
  }

  /** Never rejects. */
  async run(): Promise<void> {
    let lock: StateLock;
    try {
      lock = await this.#acquire();
    } catch (error) {
      return this.#fail(error);
    }
    if (!this.#left.signal.aborted) await this.#holdUntilLeft(lock);
    await this.#abortedWorkEnded(); // HOL1
    await lock.release().catch((error: unknown) => {
      if (!this.#isNodeEnding) this.#core.complain(`releasing the lock ${this.#name}`, error);
    });
  }

  leave(): void {
    this.#left.abort();
  }

  #abortedWorkEnded(): Promise<void> | null {
    return abortedWorkEnded(this.#core, ownerOfSystem(this.#self.system));
  }

  get #isNodeEnding(): boolean {
    return this.#core.isLeaving || this.#core.isOver;
  }

  /** A lease that expires during the wait has cost the machine only its place in the queue. */
  async #acquire(): Promise<StateLock> {
    const { signal } = this.#left;
    const standIn = lockStandIns.get(this.#core.options.transport);
    if (standIn !== undefined) return await standIn.acquire(this.#name, this.#self.system, signal);
    for (;;) {
      try {
        return await locks(this.#node).acquire(this.#name, { signal });
      } catch (error) {
        if (codeOf(error) !== "LEASE_LOST" || signal.aborted) throw error;
      }
    }
  }

  /** Resolves after the step that leaves the state, so that all of the state's promises have been aborted. */
  async #holdUntilLeft({ signal, token }: StateLock): Promise<void> {
    const held = { lease: leaseReaderOf(signal), abortedWorkEnded: this.#abortedWorkEnded.bind(this) };
    this.#machineLocks.add(held);
    if (!signal.aborted) this.#send({ type: "lock.held", name: this.#name, token });
    const forgetLoss = whenAborted(signal, () => this.#lost(signal.reason));
    await new Promise<void>((resolve) => void whenAborted(this.#left.signal, () => resolve()));
    this.#machineLocks.delete(held);
    forgetLoss();
  }

  /** The machine may be in the middle of a step, and then takes the event after that. */
  #lost(reason: unknown): void {
    if (this.#left.signal.aborted) return;
    const { log, path } = this.#core;
    const message = `the machine has lost the lock ${this.#name}, and its programs are killed: ${textOf(reason)}`;
    if (!this.#isNodeEnding) log.warn({ event: "machine.lockLost", path, name: this.#name }, message);
    this.#send({ type: "lock.lost", name: this.#name });
    queueMicrotask(() => this.#fail(reason)); // HOL2
  }

  /** A node that ends is about to stop the machine. */
  #fail(error: unknown): void {
    if (!this.#left.signal.aborted && !this.#isNodeEnding) this.#self.send({ type: FAIL, error });
  }
}
