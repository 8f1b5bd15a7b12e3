/**
 * Whether a history is linearizable: whether each operation could have taken effect at one moment between its call and its return, so
 * that all of them together are what one process alone would have seen (Herlihy and Wing, 1990).
 *
 * Searched as Lowe proposes ("Testing for linearizability", 2017): the history is read in order of time, and nothing takes effect before
 * it must, which is when some operation returns. What was tried in vain is not tried again.
 *
 * CL1. An operation of which nobody knows the end may take effect at any time after its call, or never. Of two configurations with
 *      the same state the one that has used fewer of these can do whatever the other can.
 */

/** What one process alone would do. States are compared by their JSON. */
export interface Model<State, Operation> {
  readonly initial: State;
  /** The state after an operation with these results; null if it could not have had them. */
  step(state: State, operation: Operation): State | null;
}

export interface Timed<Operation> {
  readonly operation: Operation;
  readonly calledMs: number;
  /** Infinity if nobody knows whether it took effect. */
  readonly returnedMs: number;
}

/** A moment at which an operation returned. */
interface Return<Operation> {
  readonly timed: Timed<Operation>;
  /** All that were called by then and had not returned before: what must take effect first comes last. */
  readonly open: readonly Timed<Operation>[];
}

interface Configuration<State> {
  /** The next return. */
  readonly place: number;
  readonly state: State;
  /** Those of the open operations that have taken effect. */
  readonly done: ReadonlySet<unknown>;
}

/** More than honest histories need: it ends a search that would not. */
const CONFIGURATIONS_MAX = 300_000;

/**
 * Null if the history is linearizable; otherwise an operation that could not have returned what it did.
 *
 * @throws if too much was open at one time for the search
 */
export function firstImpossible<State, Operation>(
  model: Model<State, Operation>,
  history: readonly Timed<Operation>[],
): Timed<Operation> | null {
  const returns = returnsOf(history);
  const tried = returns.map(() => new Configurations<State>());
  const waiting: Configuration<State>[] = [{ place: 0, state: model.initial, done: new Set() }];
  let furthest = 0;
  for (let count = 0; count < CONFIGURATIONS_MAX; count++) {
    const configuration = waiting.pop();
    if (configuration === undefined) return returns[furthest]?.timed ?? null;
    const { place } = configuration;
    const next = returns[place];
    if (next === undefined) return null;
    furthest = Math.max(furthest, place);
    if (tried[place]?.add(configuration) === true) waiting.push(...after(model, configuration, next));
  }
  throw new Error(`too much was open at one time to say whether ${history.length} operations are linearizable`);
}

function returnsOf<Operation>(history: readonly Timed<Operation>[]): readonly Return<Operation>[] {
  const byReturn = history.toSorted((a, b) => b.returnedMs - a.returnedMs);
  const known = byReturn.filter(({ returnedMs }) => returnedMs < Infinity).toReversed();
  // What returns at the moment of another's call may have been concurrent with it.
  return known.map((timed, place) => {
    const isOpen = (other: Timed<Operation>): boolean => other.calledMs <= timed.returnedMs;
    const later = byReturn.slice(0, history.length - place);
    return { timed, open: later.filter(isOpen) };
  });
}

/** What may be next: the operation has taken effect and returns, or another one takes effect before it. The last one is the likeliest. */
function after<State, Operation>(
  model: Model<State, Operation>,
  { place, state, done }: Configuration<State>,
  { timed, open }: Return<Operation>,
): readonly Configuration<State>[] {
  if (done.has(timed)) return [{ place: place + 1, state, done: without(done, timed) }];
  return open.flatMap((other) => {
    const next = done.has(other) ? null : model.step(state, other.operation);
    return next === null ? [] : [{ place, state: next, done: new Set(done).add(other) }];
  });
}

function without(done: ReadonlySet<unknown>, timed: unknown): ReadonlySet<unknown> {
  const rest = new Set(done);
  rest.delete(timed);
  return rest;
}

/** What was tried at one place. */
class Configurations<State> {
  readonly #byState = new Map<string, ReadonlySet<unknown>[]>();

  /** False if nothing can come of it that has not come of another. */
  add({ state, done }: Configuration<State>): boolean {
    const key = JSON.stringify(state);
    const present = this.#byState.get(key) ?? [];
    if (present.some((each) => isAsFree(each, done))) return false;
    this.#byState.set(key, [...present, done]);
    return true;
  }
}

/** Whether whatever can still happen after `other` can happen after `one`, too (CL1). */
function isAsFree(one: ReadonlySet<unknown>, other: ReadonlySet<unknown>): boolean {
  for (const timed of one) if (!other.has(timed)) return false;
  for (const timed of other) if (!one.has(timed) && (timed as Timed<unknown>).returnedMs < Infinity) return false;
  return true;
}
