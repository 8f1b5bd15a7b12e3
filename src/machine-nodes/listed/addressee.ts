/**
 * The child that one entry of `machineOptions.children` stands for, through all its restarts. An entry with other `args`,
 * or one that is listed again, has the same path but another addressee. Events and calls keep their addressee, so that
 * they never reach a successor.
 */
import type { OutgoingCall } from "../../tree/calls/call-entry.js";
import { noChild, type Outcome, refused } from "../../tree/calls/call.js";
import type { ChildLink } from "../../tree/node/children/child-link.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { NodeRuntime } from "../../tree/node/runtime.js";
import type { ListedChild } from "../../node-api/machine-options.js";

/**
 * - `next`: it is declared at the end of this event-loop iteration, or once its predecessor has gone.
 * - `rejected`: the supervisor has not taken its entry, and is asked again at each change. Nothing is sent to it.
 * - `declared`: it is its supervisor's.
 * - `removed`: it has ended, and a step of this iteration has not listed it.
 * - `stopping`: it gets its last events, and is then terminated.
 * - `gone`: it has ended, or will never start.
 */
type Phase = "next" | "rejected" | "declared" | "removed" | "stopping" | "gone";

export class Waiters {
  #waiters: Set<() => void> | null = null;

  /** Wakes the waiters, oldest first. */
  wake(): void {
    const waiters = this.#waiters ?? [];
    this.#waiters = null;
    for (const wake of waiters) wake();
  }

  /** Calls back once: at `wake`, after `waitMs`, or at the node's end. Returns the function that cancels it. */
  wait(core: NodeCore, waitMs: number, callback: () => void): () => void {
    const waiters = (this.#waiters ??= new Set());
    const wake = (): void => {
      cancelTimer();
      if (waiters.delete(wake)) callback();
    };
    const cancelTimer = core.wait(wake, waitMs);
    waiters.add(wake);
    return () => {
      cancelTimer();
      waiters.delete(wake);
    };
  }
}

/** The one record of an entry. Its waiters are woken when its phase, its link or its supervisor's decision changes. */
export class Addressee extends Waiters {
  readonly id: string;
  entry: ListedChild;
  phase: Phase = "next";
  /** The plan of its declaration, which tells it from a later child of `startChild` with the same id. */
  plan: unknown = null;
  /** A link without a session, in which calls wait while it is `next`. */
  mailbox: ChildLink | null = null;
  /** The posts that wait for it or for its descendants. */
  postCount = 0;

  constructor(entry: ListedChild) {
    super();
    this.id = entry.id;
    this.entry = entry;
  }

  /** Call it once the record is no longer `next`. */
  emptyMailbox(runtime: NodeRuntime, link?: ChildLink): void {
    if (link === undefined) rejectWaitingCalls(runtime, this.mailbox);
    else for (const call of takeCalls(this.mailbox)) runtime.work.router.submitTo(link, call, call.target);
    this.mailbox = null;
    this.wake();
  }
}

/** Rejects the calls in a link that has never had a session. */
export function rejectWaitingCalls({ core }: NodeRuntime, link: ChildLink | null | undefined): void {
  for (const call of takeCalls(link)) call.sink.settle(rejectionOf(core, call, link?.id ?? ""), call.id);
}

function takeCalls(link: ChildLink | null | undefined): Iterable<OutgoingCall> {
  return link?.pending ? link.calls.takeAll() : [];
}

/** Callers try again after `UNAVAILABLE`, and may then reach a successor of the child or of this node. */
export function rejectionOf(core: NodeCore, { content }: OutgoingCall, id: string): Outcome {
  if (core.isLeaving || core.isOver) return refused("UNAVAILABLE", `child ${id} has not started`);
  const message = `the child ${id} that it was sent to is no longer listed`;
  return content.idempotent ? refused("UNAVAILABLE", message) : { ...noChild(id), message };
}
