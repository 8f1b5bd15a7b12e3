/**
 * Delivers the changes of the children's runs to the invocations of `nodeChildren` in a node's machine.
 *
 * CHN1. A run's end is never merged with other news. Of its other news only the latest waits, so a busy machine gets fewer.
 * CHN2. A run is announced before its first event, and its end waits until its last event has been taken.
 * CHN3. The machine gets the news in slices, and never during a change of the tree.
 * CHN4. An invocation begins with the children that run. It also gets the end of a declared child that has finished
 *       or failed to start while nothing listened, because that can happen before its parent's machine starts.
 */
import { runDetached } from "../base/async-context.js";
import { coalesced } from "../base/time/turns.js";
import { mustYield } from "../base/time/yielding.js";
import { pathBelow } from "../tree/protocol/path.js";
import type { ChildLink } from "../tree/node/children/child-link.js";
import { type ChildRun, ChildRuns, type ChildRunsPort } from "../events/child-runs.js";
import { FailedStarts, type NodeChildFailedEvent } from "./failed-starts.js";
import type { NodeRuntime } from "../tree/node/runtime.js";
import { followChildren } from "../events/event-node.js";

/** The children whose news the machine gets in one event-loop iteration. */
const SLICE_CHILDREN = 100;

/** The event that `nodeChildren` sends. Nothing checks that a child's state is a `Reported`, or its output an `Output`. */
export interface NodeChildEvent<Reported = unknown, Output = unknown> {
  readonly type: "node.child";
  /** The child's id, or `pool.member` for the member of a pool. `sendToNode` takes it. */
  readonly id: string;
  /**
   * - `up`: the child takes events. It is sent again when `reported` changes.
   * - `leaving`: the child still runs, but was signalled or drains.
   * - `done`: its machine has reached a final state.
   * - `down`: it has ended in any other way, or is lost. A restart is `down` and then `up`.
   */
  readonly status: "up" | "leaving" | "down" | "done";
  /** The latest state that this run of the child has reported; undefined before the first. */
  readonly reported?: Reported;
  /** With `done`, the output of the child's machine. */
  readonly output?: Output;
}

type ChildEvent = NodeChildEvent | NodeChildFailedEvent;

interface News {
  /** Null for a child that cannot start. */
  readonly run: ChildRun | null;
  readonly event: ChildEvent;
}

interface Invocation {
  readonly send: (event: ChildEvent) => void;
  /** What was true when it began and has not been sent to it yet, by id (CHN4). */
  readonly unsent: Map<string, readonly ChildEvent[]>;
}

export class ChildNews implements ChildRunsPort {
  readonly #runtime: NodeRuntime;
  readonly #isUnlisted: (id: string) => boolean;
  readonly #schedule: () => void;
  readonly #invocations = new Set<Invocation>();
  /** By id, oldest first. */
  readonly #waiting = new Map<string, News[]>();
  /** What a new invocation begins with, by id: one event, or a `done` and the failure of the next start. */
  readonly #current = new Map<string, readonly ChildEvent[]>();
  readonly #failedStarts: FailedStarts;

  /** A child that the machine has taken off its list `isUnlisted`, and needs no `leaving`. */
  constructor(runtime: NodeRuntime, isUnlisted: (id: string) => boolean) {
    this.#runtime = runtime;
    this.#isUnlisted = isUnlisted;
    this.#schedule = coalesced(runtime.core.options.clock, () => runDetached(() => this.#sendSlice()));
    this.#failedStarts = new FailedStarts(runtime.core.options.supervision.childIntensity);
    runtime.core.emitter.on("child.exited", ({ id, exit }) => this.#failedStarts.exited(id, exit));
    runtime.core.emitter.on("supervision.decided", (decision) => {
      const event = this.#failedStarts.decided(decision);
      if (event !== null) this.#add({ run: null, event });
    });
    const runs = new ChildRuns(this);
    followChildren(runtime, runs);
    for (const link of runtime.children.all()) {
      for (const each of link.pool?.memberLinks ?? [link]) runs.review(each as ChildLink);
    }
  }

  get path(): string {
    return this.#runtime.core.path;
  }

  /** Adds an invocation. Returns the function that removes it. */
  subscribe(send: Invocation["send"]): () => void {
    const invocation = { send, unsent: new Map(this.#current) };
    this.#invocations.add(invocation);
    this.#schedule();
    return () => void this.#invocations.delete(invocation);
  }

  changed(run: ChildRun): void {
    const { id, status, reported, output } = run;
    if (status === null) return;
    if (status !== "down" && this.#runtime.owned.isActive(id)) this.#failedStarts.announced(id);
    const waiting = this.#waiting.get(id) ?? [];
    const latest = statusOf(waiting.at(-1)?.event ?? this.#current.get(id)?.at(-1));
    if (status === "leaving" && latest === "up" && this.#isUnlisted(id)) return;
    const event: NodeChildEvent = { type: "node.child", id, status, reported, ...(status === "done" && { output }) };
    if (!isEnd(event) && latest === status) waiting.pop(); // CHN1
    this.#add({ run, event });
  }

  #add(news: News): void {
    const waiting = this.#waiting.get(news.event.id) ?? [];
    waiting.push(news);
    this.#waiting.set(news.event.id, waiting);
    this.#schedule();
  }

  released(): void {
    this.#schedule();
  }

  removed(id: string): void {
    const event = this.#current.get(id)?.at(-1);
    if (event !== undefined && isEnd(event)) this.#current.delete(id);
  }

  /** Call it before the machine gets an event from the node at this path (CHN2). */
  sendBeforeEventOf(path: string): void {
    const id = pathBelow(this.path, path);
    if (id !== null && this.#hasNewsOf(id)) runDetached(() => this.#sendNewsOf(id));
  }

  #hasNewsOf(id: string): boolean {
    if (this.#waiting.has(id)) return true;
    for (const { unsent } of this.#invocations) if (unsent.has(id)) return true;
    return false;
  }

  #sendSlice(): void {
    let count = 0;
    for (const id of this.#dueIds()) {
      const isSpent = count > 0 && mustYield(this.#runtime.core.options.clock);
      if (count++ === SLICE_CHILDREN || isSpent) return this.#schedule(); // CHN3
      this.#sendNewsOf(id);
    }
  }

  *#dueIds(): Iterable<string> {
    for (const invocation of this.#invocations) {
      for (const id of invocation.unsent.keys()) if (this.#invocations.has(invocation)) yield id;
    }
    for (const [id, [first]] of this.#waiting) if (isDue(first)) yield id;
  }

  /** Each event may start or stop invocations. */
  #sendNewsOf(id: string): void {
    for (;;) {
      for (const invocation of this.#invocations) this.#catchUp(invocation, id);
      const waiting = this.#waiting.get(id) ?? [];
      const [news] = waiting;
      if (!isDue(news)) return;
      waiting.shift();
      if (waiting.length === 0) this.#waiting.delete(id);
      this.#publish(news);
    }
  }

  #catchUp(invocation: Invocation, id: string): void {
    const events = invocation.unsent.get(id);
    if (events === undefined) return;
    invocation.unsent.delete(id);
    for (const event of events) {
      if (!this.#invocations.has(invocation)) return;
      if (isEnd(event)) this.#forget(event);
      const isOutdated = !isEnd(event) && statusOf(this.#waiting.get(id)?.[0]?.event) === statusOf(event); // CHN1
      if (!isOutdated) this.#send(invocation, event);
    }
  }

  #publish({ run, event }: News): void {
    const invocations = [...this.#invocations];
    const isKept = run === null ? this.#isDeclared(event.id) : statusOf(event) === "done" && run.link.isCurrent;
    const isUnheardResult = isKept && invocations.length === 0; // CHN4
    if (!isEnd(event) || isUnheardResult) this.#keep(event);
    else this.#current.delete(event.id);
    for (const invocation of invocations) this.#send(invocation, event);
  }

  /** A failure does not replace a `done`, which has the child's output. */
  #keep(event: ChildEvent): void {
    const kept = this.#current.get(event.id)?.[0];
    const followsResult = kept !== undefined && statusOf(kept) === "done" && event.type === "node.childFailed";
    this.#current.set(event.id, followsResult ? [kept, event] : [event]);
  }

  #forget(end: ChildEvent): void {
    const rest = this.#current.get(end.id)?.filter((event) => event !== end) ?? [];
    if (rest.length === 0) this.#current.delete(end.id);
    else this.#current.set(end.id, rest);
  }

  /** The supervisor forgets a temporary child at its end, but the node's options bound the number of those. */
  #isDeclared(id: string): boolean {
    const { children, core } = this.#runtime;
    return children.get(id) !== undefined || core.options.children.some((child) => child.id === id);
  }

  /** The children of a stopping node end because of that stop, and its machine must not react to them. */
  #send(invocation: Invocation, event: ChildEvent): void {
    if (!this.#runtime.core.isLeaving && this.#invocations.has(invocation)) invocation.send(event);
  }
}

function statusOf(event: ChildEvent | undefined): string | undefined {
  return event?.type === "node.childFailed" ? "failed" : event?.status;
}

function isEnd(event: ChildEvent): boolean {
  return statusOf(event) !== "up" && statusOf(event) !== "leaving";
}

function isDue(news: News | undefined): news is News {
  return news !== undefined && (!isEnd(news.event) || (news.run?.openPosts ?? 0) === 0); // CHN2
}
