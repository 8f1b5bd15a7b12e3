/** `watch` and `until` of one kind. */
import type { AnyStateMachine, StateValue } from "xstate";
import type { Deadline, WaitOptions } from "../../../base/async/deadline.js";
import { ActorError, InvalidOptionError, WaitTimeoutError } from "../../../base/errors.js";
import { EventStream } from "../../../base/event-stream.js";
import { describeMachine } from "../../../statechart/describe.js";
import { activeStates, isStateValue, wantedStates } from "../../../statechart/view.js";
import type { ActorChange, ActorView } from "../../kind/views.js";
import { FailableIterator } from "./failable-iterator.js";
import type { Router } from "../calls/router.js";
import { beginWait } from "../calls/waits.js";
import type { Watches } from "./watches.js";

export interface Followed {
  readonly router: Router;
  readonly watches: Watches;
  readonly id: string;
  /** Absent if the caller knows only the kind's name. */
  readonly machine?: AnyStateMachine;
}

export type Goal = StateValue | ((view: ActorView) => boolean);

/** The changes of one actor. It starts to collect them at once, and reports a failure after those that came before. */
class Changes extends FailableIterator<ActorChange> {
  protected readonly stream: EventStream<ActorChange>;
  #hasChanged = false;

  /** `isFailure` tells whether the reason for which the deadline has ended is to be thrown. */
  constructor({ router, watches, id }: Followed, deadline: Deadline, isFailure: (reason: unknown) => boolean) {
    super(router, id);
    const changed = (change: ActorChange | null): void => {
      if (change === null) return this.#hasChanged ? this.stream.end() : this.fail(notFound(router.kind, id, false));
      this.#hasChanged = true;
      this.stream.pushDecoded(change);
      if (change.status === "done") this.stream.end();
    };
    const stop = deadline.isOver ? null : watches.add({ id, changed, failed: (error) => this.fail(error) });
    this.stream = new EventStream(() => {
      stop?.();
      deadline.close();
    });
    deadline
      .race(new Promise(() => {}))
      .catch((reason: unknown) => (isFailure(reason) ? this.fail(reason) : this.stream.end()));
  }
}

export function watchActor(followed: Followed, options: WaitOptions): AsyncIterableIterator<ActorChange> {
  const { router, id } = followed;
  const deadline = beginWait(router, options, { id, defaultMs: null, timedOut: () => new Error() });
  return new Changes(followed, deadline, () => !router.ended.aborted && options.signal?.aborted !== true);
}

export async function untilState(followed: Followed, goal: Goal, options: WaitOptions): Promise<ActorView> {
  const { router, id } = followed;
  const { kind } = router;
  const isReached = testOf(goal, followed.machine);
  const wanted = typeof goal === "function" ? "the awaited state" : `the state ${JSON.stringify(goal)}`;
  const seen: { last?: ActorView } = {};
  const timedOut = (timeoutMs: number): Error => {
    const why = seen.last ? `it is ${seen.last.status} in ${JSON.stringify(seen.last.value)}` : router.why();
    return new WaitTimeoutError(`${wanted} of actor ${kind} ${JSON.stringify(id)}`, timeoutMs, why);
  };
  const deadline = beginWait(router, options, { id, defaultMs: null, timedOut });
  for await (const { emitted: _, ...view } of new Changes(followed, deadline, () => true)) {
    if (isReached(view)) return view;
    seen.last = view;
  }
  if (seen.last?.status !== "done") throw notFound(kind, id, true);
  const reason = `it has ended in ${JSON.stringify(seen.last.value)}, and will never reach ${wanted}`;
  throw new ActorError({ code: "ACTOR_DONE", kind, id, reason });
}

/** Returns the paths that must all be active. @throws InvalidOptionError */
export function statesOf(state: unknown): readonly string[] {
  if (isStateValue(state)) return wantedStates(state);
  throw new InvalidOptionError("state", state, 'a state value, such as "paid" or { paid: "shipped" }');
}

function testOf(goal: Goal, machine: AnyStateMachine | undefined): (view: ActorView) => boolean {
  if (typeof goal === "function") return goal;
  const wanted = statesOf(goal);
  if (machine !== undefined) assertStates(machine, goal, wanted);
  return ({ value }) => {
    const active = activeStates(value as StateValue);
    return wanted.every((path) => active.includes(path));
  };
}

/** A wait for a misspelled state would never end. */
function assertStates(machine: AnyStateMachine, goal: StateValue, wanted: readonly string[]): void {
  const states = describeMachine(machine).states.filter(({ parent, type }) => parent !== null && type !== "history");
  const paths = states.map(({ path }) => path);
  if (wanted.every((path) => paths.includes(path))) return;
  throw new InvalidOptionError("state", goal, `one of the machine's states (${paths.join(", ")})`);
}

export function notFound(kind: string, id: string, isDeleted: boolean): ActorError {
  const reason = isDeleted ? "it has been deleted" : "there is no such actor; create it first";
  return new ActorError({ code: "ACTOR_NOT_FOUND", kind, id, reason });
}
