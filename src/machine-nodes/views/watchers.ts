/**
 * Answers the questions of `get`, `until` and `watch` for a node's machine, and holds those that wait for a change.
 *
 * MWA1. A watcher gets every change in order, unless it stops asking or falls behind by more than the backlog holds.
 * MWA2. A cancelled question does not end a watch, because a node on the way cancels when it stops. A question with
 *       `hasEnded` does.
 */
import { whenAborted } from "../../base/async/abort.js";
import { InvalidOptionError } from "../../base/errors.js";
import { LinkedMap } from "../../base/linked-map.js";
import { delayOrNone, list, record } from "../../base/option-checks.js";
import type { EncodedResult } from "../../tree/protocol/payloads/encoded-result.js";
import { describeMachine } from "../../statechart/describe.js";
import { activeStates, type MachineView } from "../../statechart/view.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { ResolvedMachine } from "../../node-api/machine-options.js";
import { Backlog, type Change, type ChangeTest } from "./backlog.js";
import { machineFailure, sendableBytes } from "./failures.js";
import type { FollowQuestion, StepCursor } from "./operations.js";
import type { RecentSteps } from "./recent-steps.js";
import { encodeFollowAnswer, encodeView, roomBytesOf } from "./sendable-views.js";

/** How long a watcher may take between an answer and its next question before it counts as gone, in milliseconds. */
const WATCHER_GAP_MS = 1_000;
/** The caller passes a whole answer to its reader at once, so it must be well below what a reader may fall behind. */
const ANSWER_VIEWS_MAX = 256;
/** Stands for the watchers of the node's predecessor. No watcher has this id. */
const FORMER_WATCHERS = "former";

/** The open questions that wait for the same states, or for any change. */
interface Waiters {
  readonly isWanted: ChangeTest;
  readonly ends: Set<(change: Change) => void>;
}

/** The change that a question has waited for. If none came, it is null, and no change up to `seen` was wanted. */
interface Waited {
  readonly change: Change | null;
  readonly seen: number;
}

/** The views of an answer, and the step of the last one. */
interface Answer {
  readonly after: number;
  readonly views: readonly Uint8Array[];
  /** That of the last view. */
  readonly status?: MachineView["status"];
}

/** A watcher between an answer and its next question, which is expected until `untilMs`. */
interface ExpectedWatcher {
  readonly watcher: string;
  readonly untilMs: number;
}

export class Watchers {
  readonly #core: NodeCore;
  readonly #spec: ResolvedMachine;
  readonly #steps: RecentSteps;
  /** By the awaited states, so that a change is tested once for all who wait for the same. */
  #waiters: Map<string, Waiters> | null = null;
  /** Null until it is needed, as its neighbours are, because `get` needs none of them. */
  #backlog: Backlog | null = null;
  /** In the order of `untilMs`. */
  #watchers: LinkedMap<string, ExpectedWatcher> | null = null;

  constructor(core: NodeCore, spec: ResolvedMachine, steps: RecentSteps) {
    this.#core = core;
    this.#spec = spec;
    this.#steps = steps;
  }

  /** Whether no watcher is still expected to fetch the machine's last view. */
  get isDelivered(): boolean {
    this.#forgetWatchers();
    return this.#watchers?.first === undefined;
  }

  /** Whether a caller may still ask for later changes. */
  get isFollowed(): boolean {
    return this.#backlog?.isFollowed === true;
  }

  /** Call this for each change of the machine. */
  add(step: Change): void {
    const change = this.#backlog?.offer(step) ?? step; // MWA1
    for (const { isWanted, ends } of this.#waiters?.values() ?? []) {
      if (isWanted(change)) for (const end of ends) end(change);
    }
  }

  /** Keeps the changes from the start on, for the callers that have followed the node's predecessor. */
  expectFormer(): void {
    this.#needBacklog().expect(FORMER_WATCHERS, 0, 0);
  }

  /** Answers with the changes after the cursor, and waits for one if there is none. @throws InvalidOptionError */
  async follow(question: FollowQuestion, signal: AbortSignal): Promise<EncodedResult> {
    const { watcher, states, waitMs } = checked(question);
    this.#assertStates(states ?? []);
    const after = this.#positionOf(question);
    this.#forgetWatchers();
    this.#watchers?.delete(watcher);
    if (question.hasEnded === true) return this.#endWatch(watcher, after); // MWA2
    const isWatch = states === undefined && watcher !== "";
    if (isWatch) this.#keepChangesFor(question, after);
    const found = this.#firstChange(question, after);
    if (states !== undefined && found === undefined)
      this.#needBacklog().expectState(keyOf(states), testFor(states), waitMs);
    const { change: first, seen } =
      found === undefined ? await this.#nextChange(states, waitMs, signal) : { change: found, seen: after };
    // The answer may be lost, so its changes stay until the next question.
    if (isWatch && !signal.aborted) this.#backlog?.expect(watcher, after, 0);
    try {
      const answer: Answer =
        first === null ? { after: Math.max(after, seen), views: [] } : this.#answer(first, isWatch);
      const asksAgain = answer.status === undefined ? watcher !== "" : isWatch && answer.status === "active";
      if (asksAgain && !signal.aborted) this.#expectQuestion(watcher);
      const isSupervised = this.#core.owner?.uplink?.isOwned === true;
      return encodeFollowAnswer({ boot: this.#core.boot, after: answer.after, isSupervised }, answer.views);
    } catch (error) {
      this.#backlog?.forget(watcher);
      throw error;
    }
  }

  #endWatch(watcher: string, after: number): EncodedResult {
    this.#backlog?.forget(watcher);
    return encodeFollowAnswer({ boot: this.#core.boot, after }, []);
  }

  #needBacklog(): Backlog {
    return (this.#backlog ??= new Backlog(this.#core, this.#spec));
  }

  /** The first contexts may be forgotten before a watcher of an earlier incarnation has fetched them all. */
  #keepChangesFor({ watcher, boot, waitMs }: FollowQuestion, after: number): void {
    const backlog = this.#needBacklog();
    backlog.expect(watcher, after, waitMs);
    if (boot !== "" && boot !== this.#core.boot) for (const change of this.#changesAfter(after)) backlog.offer(change);
  }

  /** A new caller gets the context as it is now, which an action may have changed in place. */
  #firstChange({ boot, states }: FollowQuestion, after: number): Change | undefined {
    const changes =
      boot === "" && this.#steps.lastChange !== null ? [this.#steps.lastChange] : this.#changesAfter(after);
    return changes.find(testFor(states));
  }

  /** A wait for a misspelled state would never end. */
  #assertStates(paths: readonly string[]): void {
    const { states } = describeMachine(this.#spec.machine);
    const unknown = paths.find((path) => !states.some((state) => state.path === path));
    if (unknown !== undefined)
      throw machineFailure("MACHINE_STATE_UNKNOWN", `it has no state ${JSON.stringify(unknown)}`);
  }

  /** A new caller begins with the current view. One that followed an earlier incarnation gets all of this one. */
  #positionOf({ boot, after }: StepCursor): number {
    if (boot === this.#core.boot) return after;
    return boot === "" ? (this.#steps.lastChange?.number ?? 1) - 1 : 0;
  }

  /** The changes whose views are still known, oldest first. */
  #changesAfter(after: number): Change[] {
    const recent = this.#steps.after(Math.max(after, this.#steps.contextsFrom - 1)).filter(({ isChange }) => isChange);
    const last =
      this.#steps.lastChange !== null && this.#steps.lastChange.number > after ? [this.#steps.lastChange] : [];
    // Of two with one number, the first stays: the backlog's is encoded already.
    return [...(this.#backlog?.after(after) ?? []), ...recent, ...last]
      .toSorted((one, other) => one.number - other.number)
      .filter(({ number }, at, sorted) => number !== sorted[at - 1]?.number);
  }

  /** Resolves without a change when the time is over, the caller has gone or the node has ended. */
  #nextChange(states: FollowQuestion["states"], waitMs: number, signal: AbortSignal): Promise<Waited> {
    if (signal.aborted) return Promise.resolve({ change: null, seen: this.#steps.lastChange?.number ?? 0 });
    const key = keyOf(states);
    const waiters = this.#waiters?.get(key) ?? { isWanted: testFor(states), ends: new Set() };
    (this.#waiters ??= new Map()).set(key, waiters);
    return new Promise((resolve) => {
      const end = (change: Change | null): void => {
        waiters.ends.delete(end);
        if (waiters.ends.size === 0) this.#waiters?.delete(key);
        cancelTimer();
        unsubscribe();
        resolve({ change, seen: this.#steps.lastChange?.number ?? 0 });
      };
      const cancelTimer = this.#core.wait(() => end(null), waitMs);
      const unsubscribe = whenAborted(signal, () => end(null));
      waiters.ends.add(end);
    });
  }

  /** With `hasFollowing`, later changes are added while they fit into one message (MWA1). */
  #answer(first: Change, hasFollowing: boolean): Answer {
    const views: Uint8Array[] = [];
    let last = first;
    let roomBytes = roomBytesOf(this.#core);
    const following = hasFollowing ? this.#changesAfter(first.number) : [];
    for (const change of [first, ...following.slice(0, ANSWER_VIEWS_MAX - 1)]) {
      const view = sendableBytes(change.encoded ?? encodeView(this.#core, this.#spec, change.view));
      roomBytes -= view.length;
      if (roomBytes < 0) break;
      views.push(view);
      last = change;
    }
    return { after: last.number, views, status: last.view.status };
  }

  #expectQuestion(watcher: string): void {
    this.#watchers ??= new LinkedMap();
    this.#watchers.delete(watcher);
    this.#watchers.set(watcher, { watcher, untilMs: this.#core.now() + WATCHER_GAP_MS });
  }

  #forgetWatchers(): void {
    const nowMs = this.#core.now();
    for (const { watcher, untilMs } of this.#watchers ?? []) {
      if (untilMs > nowMs) return;
      this.#watchers?.delete(watcher);
    }
  }
}

function keyOf(states: FollowQuestion["states"]): string {
  return JSON.stringify(states ?? null);
}

function testFor(states: FollowQuestion["states"]): ChangeTest {
  return ({ view }) => states === undefined || view.status === "done" || isIn(view, states);
}

function isIn({ value, status }: MachineView, states: readonly string[]): boolean {
  const active = activeStates(value);
  return status === "active" && states.every((path) => active.includes(path));
}

function checked(question: FollowQuestion): FollowQuestion {
  const { boot, after, watcher, states = [], waitMs } = record("input", question);
  const hasStrings = [boot, watcher, ...list("states", states)].every((each) => typeof each === "string");
  if (!hasStrings || !Number.isSafeInteger(after)) {
    throw new InvalidOptionError("input", question, "{ boot, after, watcher, waitMs }");
  }
  delayOrNone("waitMs", waitMs);
  return question;
}
