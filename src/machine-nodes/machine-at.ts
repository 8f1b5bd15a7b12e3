/** The caller's side of a machine that runs as a node. */
import type { AnyStateMachine, EventFromLogic } from "xstate";
import { exponentialDelayMs } from "../../machines/state/exponential-delay.js";
import { type Deadline, deadlineOf, type WaitOptions } from "../base/async/deadline.js";
import { sleep } from "../base/async/sleep.js";
import {
  InvalidOptionError,
  InvalidPathError,
  MachineError,
  type MachineErrorCode,
  NodeEndedError,
} from "../base/errors.js";
import { EventStream } from "../base/event-stream.js";
import { codeOf, propertyOf, textOf } from "../base/mishaps.js";
import { known, record, withMethods } from "../base/option-checks.js";
import { MACHINE_SEND, PARENT_TARGET, QUESTION_HEADERS } from "../tree/protocol/machine-events.js";
import { assertPath } from "../tree/protocol/path.js";
import type { AddressWithin } from "../statechart/address.js";
import {
  activeStates,
  eventProblem,
  isStateValue,
  type MachineView,
  type StateOf,
  wantedStates,
} from "../statechart/view.js";
import { addService, tellCallFailure } from "../tree/node/core/services.js";
import { coreOf } from "../tree/node/core/endpoint-core.js";
import type { Endpoint } from "../node-api/node.js";
import type { PathCallOptions } from "../tree/node/options/calls.js";
import { NODE_DEFAULTS } from "../tree/node/options/defaults.js";
import { FOLLOW_MACHINE, type FollowQuestion, machineContract, type StepCursor } from "./views/operations.js";
import type { AnswerTo, QuestionIn } from "../statechart/ask-types.js";
import { runtimeOf } from "../node-api/runtime-of.js";
import { askFrom, type SendQuestion } from "./asks/plain-ask.js";

/**
 * The machine of a node, as `machineAt` returns it. Every method rejects with `MachineError` or `CommandError`.
 *
 * In a view, a reference to an actor arrives as `{ id }`, and an error as `{ name, message, code }`.
 *
 * After a `machine` child has finished, its parent answers `get` and `until` with the last view, unless the child was
 * `"temporary"` or came from a `template`. For a child that was declared with `start`, they reject with
 * `MACHINE_NOT_RUNNING`.
 */
export interface MachineHandle<Machine extends AnyStateMachine = AnyStateMachine, Event = EventFromLogic<Machine>> {
  readonly path: string;
  /**
   * Sends an event, and resolves with the view after the machine has processed it. Takes the options of `call`.
   *
   * While a crashed child waits for its restart, this rejects with `UNAVAILABLE`. After `MACHINE_CRASHED`, the machine
   * has processed part of the event.
   */
  send(event: Event, options?: PathCallOptions): Promise<MachineView<Machine>>;
  /**
   * Sends an event with a `replyTo`, and resolves with the machine's `reply`. Waits by default for the caller's
   * `commandTimeoutMs`, and rejects with `ASK_IGNORED`, `ASK_FAILED` or `ASK_TIMED_OUT`.
   */
  ask<const Asked extends Askable<Event>>(event: Asked, options?: WaitOptions): Promise<Answer<Event, Asked>>;
  /** Reads the current view. Waits for a node that is starting, by default for the caller's `commandTimeoutMs`. */
  get(options?: WaitOptions): Promise<MachineView<Machine>>;
  /**
   * Resolves with the first view that is in the state, now or later, also after a restart. Rejects with
   * `MACHINE_NOT_RUNNING` if the machine ends for good in another state, and with `WaitTimeoutError` after `timeoutMs`.
   * A function in place of the state is given each view that `watch` would yield, until it returns true.
   */
  until(
    state: StateOf<Machine> | ((view: MachineView<Machine>) => boolean),
    options?: WaitOptions,
  ): Promise<MachineView<Machine>>;
  /**
   * Yields the current view and then each change, also across restarts. Ends when the machine has ended for good, when the signal
   * aborts, or when the caller's own node stops.
   *
   * A watcher that falls too far behind skips the oldest views.
   */
  watch(options?: WaitOptions): AsyncIterableIterator<MachineView<Machine>>;
}

/** How long the machine's node holds a question before it answers that nothing has changed, in milliseconds. */
const POLL_MS = 5_000;
/** How long a failed `send` may take to find out whether the machine has ended, and the end of a watch to be told, in milliseconds. */
const PROBE_MS = 500;
/** How long a supervised child may be unknown to its parent before it counts as removed for good, in milliseconds. */
const REMOVED_MS = 60_000;

/** Why a call fails while a node starts, restarts or is cut off. */
const TRANSIENT: ReadonlySet<string> = new Set([
  "UNAVAILABLE",
  "NOT_READY",
  "DRAINING",
  "OVERLOADED",
  "EXECUTOR_LOST",
  "DEADLINE_EXCEEDED",
]);

type Askable<Event> = QuestionIn<Event>;
type Answer<Event, Asked> = AnswerTo<Event, Asked["type" & keyof Asked]>;
type PathFor<Event> = AddressWithin<Event>;

let watchers = 0;

/**
 * Returns a handle to the machine of the node at `path`. It works from any node or client, and calls nothing until it is
 * used. Pass the machine's type to have events, states and context checked, or a `MachineAddress` for events alone.
 *
 * @throws InvalidOptionError, InvalidPathError
 * @example
 * ```ts
 * const pump = machineAt(node, "plant.pump");
 * await pump.send({ type: "start" });
 * const { context } = await pump.until("pumping", { timeoutMs: 5_000 });
 * ```
 */
export function machineAt<
  Machine extends AnyStateMachine = AnyStateMachine,
  Event extends EventFromLogic<Machine> = EventFromLogic<Machine>,
>(endpoint: Endpoint, path: PathFor<Event>): MachineHandle<Machine, Event> {
  withMethods("endpoint", endpoint, ["call", "on"]);
  if (path === PARENT_TARGET) throw new InvalidPathError("path", path, 'a full path (only sendToNode takes "..")');
  assertPath("path", path);
  const handle: MachineHandle = {
    path,
    send: (event, options) => send(endpoint, path, event, options),
    ask: (event, options = {}) => ask(endpoint, path, event, options) as never,
    get: (options = {}) => get(endpoint, path, options),
    until: (state, options = {}) => until(endpoint, path, state, options),
    watch: (options = {}) => watch(endpoint, path, options),
  };
  return handle as MachineHandle<Machine, Event>;
}

async function send(endpoint: Endpoint, path: string, event: unknown, options?: PathCallOptions): Promise<MachineView> {
  assertEvent(path, event);
  try {
    return await endpoint.call(path, machineContract.send, event, options);
  } catch (error) {
    throw (await whyNotRunning(endpoint, path, error, options)) ?? translated(path, error);
  }
}

async function ask(endpoint: Endpoint, path: string, event: unknown, options: WaitOptions): Promise<unknown> {
  known("options", record("options", options), ["timeoutMs", "signal"]);
  const { core, caller } = runtimeOf(endpoint);
  const timeoutMs = options.timeoutMs ?? core.options.commandTimeoutMs;
  const sendQuestion: SendQuestion = async (question, deadline) => {
    assertEvent(path, question);
    try {
      await caller.call(path, MACHINE_SEND, question, { timeoutMs, meta: QUESTION_HEADERS }, null, deadline);
    } catch (error) {
      const within = { timeoutMs, signal: deadline.signal };
      throw (await whyNotRunning(endpoint, path, error, within)) ?? translated(path, error);
    }
  };
  return await askFrom(core, { receiver: path, event, timeoutMs, signal: options.signal }, sendQuestion);
}

function assertEvent(path: string, event: unknown): void {
  const problem = eventProblem(event);
  if (problem !== null) throw new MachineError("MACHINE_EVENT_INVALID", path, problem);
}

/** The tree says only that a node is unavailable. The node or its parent knows whether the machine has ended. */
async function whyNotRunning(
  endpoint: Endpoint,
  path: string,
  cause: unknown,
  options?: PathCallOptions,
): Promise<MachineError | null> {
  if (!["UNAVAILABLE", "DRAINING"].includes(codeOf(cause)) || propertyOf(cause, "status") !== "notStarted") return null;
  const question = { boot: "", after: 0, watcher: "", waitMs: 0 };
  const within = {
    timeoutMs: Math.min(options?.timeoutMs ?? Infinity, PROBE_MS),
    ...(options?.signal && { signal: options.signal }),
  };
  const answer = await endpoint.call(path, FOLLOW_MACHINE, question, within).catch(() => null);
  const view = answer?.views.at(-1);
  if (view !== undefined && (view.status === "done" || view.status === "error")) return endedIn(path, view, cause);
  return answer?.absence?.isGone === true ? gone(path, cause) : null;
}

async function get(endpoint: Endpoint, path: string, options: WaitOptions): Promise<MachineView> {
  const usualMs = coreOf(endpoint)?.options.commandTimeoutMs ?? NODE_DEFAULTS.commandTimeoutMs;
  const { timeoutMs = usualMs } = record("options", options);
  using follower = new Follower(endpoint, path, { ...options, timeoutMs }, "an answer");
  return (await follower.next({ watcher: "" }))[0];
}

async function until(endpoint: Endpoint, path: string, state: unknown, options: WaitOptions): Promise<MachineView> {
  if (typeof state === "function") return await untilAccepted(endpoint, path, state as ViewTest, options);
  if (!isStateValue(state))
    throw new InvalidOptionError("state", state, 'a state such as "idle" or { paid: "shipped" }');
  const states = wantedStates(state);
  using follower = new Follower(endpoint, path, options, `the state ${JSON.stringify(state)}`);
  const [view] = await follower.next({ states });
  const active = activeStates(view.value);
  const isAlive = view.status === "active" || view.status === "done";
  if (isAlive && states.every((each) => active.includes(each))) return view;
  throw endedIn(path, view);
}

type ViewTest = (view: MachineView) => boolean;

async function untilAccepted(
  endpoint: Endpoint,
  path: string,
  accepts: ViewTest,
  options: WaitOptions,
): Promise<MachineView> {
  using follower = new Follower(endpoint, path, options, "the awaited state");
  for (;;) {
    for (const view of await follower.next({})) {
      if (accepts(view)) return view;
      if (view.status === "done" || follower.isGone) throw endedIn(path, view);
    }
  }
}

function endedIn(path: string, view: MachineView, cause?: unknown): MachineError {
  const problem = `it has ended with the status "${view.status}" in the state ${JSON.stringify(view.value)}`;
  return notRunning(path, problem, cause);
}

function gone(path: string, cause?: unknown): MachineError {
  return notRunning(path, "its node has ended and is not restarted", cause);
}

function notRunning(path: string, problem: string, cause: unknown): MachineError {
  return new MachineError("MACHINE_NOT_RUNNING", path, problem, cause === undefined ? {} : { cause });
}

/** Fetches views whether or not the consumer keeps up, because the node forgets them when it ends. */
async function* watch(endpoint: Endpoint, path: string, options: WaitOptions): AsyncIterableIterator<MachineView> {
  using follower = new Follower(endpoint, path, options, "a final state");
  const views = new EventStream<MachineView>(() => {});
  const fetched = fetchAll(follower, views).finally(() => views.end());
  fetched.catch(() => {});
  yield* views;
  await fetched.catch((error: unknown) => {
    if (options.signal?.aborted !== true && codeOf(error) !== "NODE_ENDED") throw error;
  });
}

async function fetchAll(follower: Follower, views: EventStream<MachineView>): Promise<void> {
  let last: MachineView | undefined;
  while (last?.status !== "done" && !follower.isGone) {
    const next = await follower.next({}).catch((error: unknown) => {
      if (follower.isGone && last !== undefined) return [];
      throw error;
    });
    // The parent repeats the last view, which the node itself may have delivered.
    if (follower.isGone && last !== undefined && last.status !== "active") return;
    for (const view of next) views.pushDecoded(view);
    last = next.at(-1) ?? last;
  }
}

type Question = Partial<Pick<FollowQuestion, "watcher" | "states">>;

/** Asks a node for the views after a cursor, and repeats the question while the node is away. */
class Follower implements Disposable {
  /** True once the node has ended and its supervisor does not restart it. */
  isGone = false;
  readonly #endpoint: Endpoint;
  readonly #path: string;
  readonly #deadline: Deadline;
  readonly #cleanups: readonly (() => void)[];
  readonly #id: string;
  #cursor: StepCursor = { boot: "", after: 0 };
  #problem = "";
  /** Whether the machine's node keeps each change for this follower. */
  #isWatching = false;
  #isSupervised = false;
  /** Since when every answer has been that the child is unknown; null while it is known. */
  #unknownSinceMs: number | null = null;

  constructor(endpoint: Endpoint, path: string, options: WaitOptions, awaited: string) {
    this.#endpoint = endpoint;
    this.#path = path;
    this.#id = `${endpoint.boot}.${++watchers}`;
    const what = `${awaited} of the machine at ${path}`;
    this.#deadline = deadlineOf(options, { clock: endpoint.clock, what, why: () => this.#problem });
    // A stop or a failure waits for the endpoint's own calls, and this one would be repeated for ever.
    const core = coreOf(endpoint);
    const end = (): void => {
      if (core !== undefined) tellCallFailure(core, "NODE_ENDED");
      this.#deadline.end(new NodeEndedError(endpoint.path, `it no longer waits for ${what}`));
    };
    this.#cleanups = [
      addService(endpoint, { drain: async () => end(), failedAndIdle: end }),
      endpoint.on("node.ended", end),
    ];
    if (core?.isOver === true) end();
  }

  async next(question: Question): Promise<[MachineView, ...MachineView[]]> {
    const { signal } = this.#deadline;
    for (let failures = 0; ;) {
      signal.throwIfAborted();
      this.#isWatching = question.watcher === undefined && question.states === undefined;
      const views = await this.#ask(question);
      const [first, ...others] = views ?? [];
      if (first !== undefined) return [first, ...others];
      if (this.isGone) throw gone(this.#path);
      if (views === null) await sleep(this.#endpoint.clock, exponentialDelayMs(10, 500, failures), signal);
      failures = views === null ? failures + 1 : 0;
    }
  }

  [Symbol.dispose](): void {
    this.#deadline.end(new Error("the caller no longer waits"));
    for (const cleanup of this.#cleanups) cleanup();
    if (this.#isWatching && !this.isGone) this.#endWatch();
  }

  /** Without this, the node encodes each change for another minute. An endpoint that stops must not wait for the call. */
  #endWatch(): void {
    const core = coreOf(this.#endpoint);
    if (core?.isLeaving === true || core?.isOver === true) return;
    const question = { ...this.#cursor, watcher: this.#id, waitMs: 0, hasEnded: true };
    this.#endpoint.call(this.#path, FOLLOW_MACHINE, question, { timeoutMs: PROBE_MS }).catch(() => {});
  }

  /** Returns null if the node cannot be reached now. */
  async #ask(question: Question): Promise<readonly MachineView[] | null> {
    const { signal } = this.#deadline;
    // Without a cursor, a state that passes while an answer is lost would be missed. So the first answer comes at once.
    const waitMs = question.states !== undefined && this.#cursor.boot === "" ? 0 : POLL_MS;
    const input = { ...this.#cursor, watcher: this.#id, waitMs, ...question };
    try {
      const options = { signal, timeoutMs: 2 * POLL_MS };
      const answer = await this.#endpoint.call(this.#path, FOLLOW_MACHINE, input, options);
      const { views, absence, boot, after, isSupervised = false } = answer;
      this.#unknownSinceMs = null;
      this.#problem = absence?.why ?? "";
      this.isGone = absence?.isGone === true;
      if (absence === undefined) this.#cursor = { boot, after };
      if (absence === undefined) this.#isSupervised = isSupervised;
      return absence === undefined || this.isGone ? views : null;
    } catch (error) {
      signal.throwIfAborted();
      // A node that joined by itself is unknown between two of its processes.
      const isAway = TRANSIENT.has(codeOf(error)) || (codeOf(error) === "UNKNOWN_CHILD" && this.#cursor.boot !== "");
      if (!isAway) throw translated(this.#path, error);
      this.#problem = textOf(error);
      this.isGone = this.#isRemoved(codeOf(error));
      return null;
    }
  }

  /** A removed child may be listed again, also by the successor of its parent. It is not waited for without end. */
  #isRemoved(code: string): boolean {
    const nowMs = this.#endpoint.clock.now();
    this.#unknownSinceMs = code === "UNKNOWN_CHILD" && this.#isSupervised ? (this.#unknownSinceMs ?? nowMs) : null;
    return nowMs - (this.#unknownSinceMs ?? nowMs) >= REMOVED_MS;
  }
}

function translated(path: string, error: unknown): unknown {
  if (codeOf(error) === "UNKNOWN_COMMAND") {
    return new MachineError("MACHINE_NOT_FOUND", path, "the node was created without a machine", { cause: error });
  }
  const code = propertyOf(error, "handlerCode");
  if (typeof code !== "string" || !/^(?:MACHINE|ACTOR)_/.test(code)) return error;
  const told = propertyOf(error, "details");
  const problem = textOf(propertyOf(told, "problem") ?? told);
  return new MachineError(code as MachineErrorCode, path, problem, {
    cause: error,
    details: propertyOf(told, "thrown"),
  });
}
