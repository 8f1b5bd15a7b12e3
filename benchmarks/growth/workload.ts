/** What a workload of the benchmark `growth` is, and the usual ways to build its load. */

/** A running system of one size. Disposing of it stops the system. */
export interface Load extends AsyncDisposable {
  /** Handles at least `items` items, and returns how many it has handled. */
  run(items: number): Promise<number>;
  /** The CPU time that a server has used so far. @default there is no server */
  serverCpuMicros?(): number;
}

export interface Workload {
  /** Says what an item is, and what the size counts. */
  readonly label: string;
  /** The smaller of the two sizes. */
  readonly size: number;
  /** How many items are measured, at either size. */
  readonly items: number;
  start(size: number): Promise<Load>;
}

type Operation = (index: number) => Promise<unknown>;

/** Long enough that a busy machine fails nothing. */
export const PATIENT = { timeoutMs: 3_600_000 } as const;

const FILLING_CALLERS = 256;

export function loadOf(system: AsyncDisposable, run: Load["run"]): Load {
  return { run, [Symbol.asyncDispose]: async () => await system[Symbol.asyncDispose]() };
}

/** A load of callers that each begin their next operation when their last one has ended. No index is used twice. */
export function closedLoops(system: AsyncDisposable, callers: number, operate: Operation): Load {
  let done = 0;
  return loadOf(system, async (items) => {
    const first = done;
    const count = await inLoops(callers, items, (index) => operate(first + index));
    done += count;
    return count;
  });
}

/** A load of rounds, one at a time. A round handles `size` items. */
export function rounds(system: AsyncDisposable, size: number, round: () => Promise<unknown>): Load {
  return loadOf(system, async (items) => size * (await inLoops(1, items / size, round)));
}

/** Calls `add` once for each index below `size`. */
export async function fill(size: number, add: Operation): Promise<void> {
  await inLoops(FILLING_CALLERS, size, add);
}

/** For a wait that ends only when its system stops. */
export function leavePending(wait: Promise<unknown>): void {
  wait.catch(() => {});
}

/** Reads a stream until its system stops. */
export function follow(stream: AsyncIterable<unknown>, onItem: () => void = () => {}): void {
  const read = async (): Promise<void> => {
    for await (const _ of stream) onItem();
  };
  leavePending(read());
}

/** Counts events, so that one caller can wait for a number of them without polling. */
export class Counter {
  #missing = 0;
  #resolve = (): void => {};

  readonly count = (): void => {
    this.#missing -= 1;
    if (this.#missing === 0) this.#resolve();
  };

  /** Resolves after so many further events, with their number. */
  async next(events: number): Promise<number> {
    const whole = Math.ceil(events);
    this.#missing = whole;
    await new Promise<void>((resolve) => (this.#resolve = resolve));
    return whole;
  }
}

/** All callers begin at once. Otherwise the first ones could finish the items before the backlog has its size. */
async function inLoops(callers: number, total: number, operate: Operation): Promise<number> {
  let next = 0;
  const loop = async (): Promise<void> => {
    while (next < total) await operate(next++);
  };
  await Promise.all(Array.from({ length: callers }, loop));
  return next;
}
