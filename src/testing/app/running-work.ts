/**
 * The handlers, executors and invoked promises that a `testApp` runs, and how long they hold its date up.
 *
 * Quick code takes no time on the date, so that tests see exact times. Slow code must lose against a timer as it does in
 * production, so it holds the date back from a due time only until that much real time has passed.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { whenAborted } from "../../base/async/abort.js";
import type { UserWork } from "../../base/time/manual-clock.js";
import { type TestContext, userContext } from "../../base/user-context.js";
import { unfakedClock } from "../world/unfaked-clock.js";

/** Code that ends within this many real milliseconds counts as quick. Aborted code holds the date no longer. */
const QUICK_MS = 200;

interface Work {
  readonly name: string;
  /** How many long waits for the application it has open. */
  waits: number;
  isAborted: boolean;
  /** When it started, ended a wait or was aborted, in real time and on the date. */
  since: { readonly realMs: number; readonly dateMs: number };
}

const nothing = (): void => {};

export class RunningWork {
  readonly #all = new Set<Work>();
  readonly #runtime: TestContext;
  #onChange = nothing;

  constructor(nowMs: () => number) {
    this.#runtime = { nowMs, isWork: () => false, beginWait: () => nothing };
  }

  /** Returns the oldest work that still keeps the date from moving to `dateMs`. With Infinity, the oldest that counts. */
  holderOf(dateMs: number): Work | undefined {
    for (const work of this.#all) if (work.waits === 0 && unfakedClock.now() < heldUntilMs(work, dateMs)) return work;
    return undefined;
  }

  /** Resolves when some work has changed, at `notify`, or after this many real milliseconds. Await one at a time. */
  changed(withinMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = unfakedClock.setTimeout(resolve, withinMs);
      this.#onChange = () => {
        unfakedClock.clearTimeout(timer);
        resolve();
      };
    });
  }

  notify(): void {
    this.#onChange();
  }

  begin(name: string, signal?: AbortSignal): UserWork {
    const work: Work = { name, waits: 0, isAborted: signal?.aborted === true, since: this.#now() };
    // A task's handler may run a step's executor, and then waits whenever that does.
    const outer = contexts().getStore();
    const beginWait = (): (() => void) => {
      const endOuter = outer?.beginWait();
      work.waits++;
      this.notify();
      return () => {
        work.waits--;
        work.since = this.#now();
        endOuter?.();
      };
    };
    const aborted = (): void => {
      work.isAborted = true;
      work.since = this.#now();
    };
    const unfollow = signal && whenAborted(signal, aborted);
    this.#all.add(work);
    return {
      run: (code) => contexts().run({ ...this.#runtime, isWork: () => this.#all.has(work), beginWait }, code),
      end: () => {
        unfollow?.();
        this.#all.delete(work);
        this.notify();
      },
    };
  }

  /** Runs the runtime's own code, which belongs to no handler. */
  runAsRuntime<Result>(code: () => Result): Result {
    return contexts().run(this.#runtime, code);
  }

  #now(): Work["since"] {
    return { realMs: unfakedClock.now(), dateMs: this.#runtime.nowMs() };
  }
}

function heldUntilMs({ isAborted, since }: Work, dateMs: number): number {
  return since.realMs + (isAborted ? QUICK_MS : Math.max(QUICK_MS, dateMs - since.dateMs));
}

function contexts(): AsyncLocalStorage<TestContext> {
  return (userContext.tests ??= new AsyncLocalStorage());
}
