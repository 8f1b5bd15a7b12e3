/** The handlers, executors and invoked promises that a `testApp` runs, and which of them hold its date up. */
import { AsyncLocalStorage } from "node:async_hooks";
import type { UserWork } from "../../base/time/manual-clock.js";
import { type TestContext, userContext } from "../../base/user-context.js";

interface Work {
  readonly name: string;
  /** How many long waits for the application it has open. */
  waits: number;
}

const nothing = (): void => {};

export class RunningWork {
  readonly #all = new Set<Work>();
  readonly #runtime: TestContext;
  #onChange = nothing;

  constructor(nowMs: () => number) {
    this.#runtime = { nowMs, beginWait: () => nothing };
  }

  /** The oldest work that does not wait for the application. */
  get busy(): Work | undefined {
    for (const work of this.#all) if (work.waits === 0) return work;
    return undefined;
  }

  /** Resolves when some work has ended or has begun to wait. Await one at a time. */
  changed(): Promise<void> {
    return new Promise((resolve) => void (this.#onChange = resolve));
  }

  begin(name: string): UserWork {
    const work: Work = { name, waits: 0 };
    // A task's handler may run a step's executor, and then waits whenever that does.
    const outer = contexts().getStore();
    const beginWait = (): (() => void) => {
      const endOuter = outer?.beginWait();
      work.waits++;
      this.#onChange();
      return () => {
        work.waits--;
        endOuter?.();
      };
    };
    this.#all.add(work);
    return {
      run: (code) => contexts().run({ ...this.#runtime, beginWait }, code),
      end: () => {
        this.#all.delete(work);
        this.#onChange();
      },
    };
  }

  /** Runs the runtime's own code, which belongs to no handler. */
  runAsRuntime<Result>(code: () => Result): Result {
    return contexts().run(this.#runtime, code);
  }
}

function contexts(): AsyncLocalStorage<TestContext> {
  return (userContext.tests ??= new AsyncLocalStorage());
}
