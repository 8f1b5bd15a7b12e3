/** One command to many: settles when all have, with the first that completes, or with a quorum; streams what comes. */
import { CommandError, InvalidOptionError } from "../../../base/errors.js";
import { onAbort } from "../../../base/shared-listeners.js";
import type { CommandOutcome, FanOut, FanOutOptions } from "../options/calls.js";
import type { Dispatch } from "./dispatch.js";

/** How many completions decide; null for waiting for all. `targets` is Infinity where their number is not the caller's. */
export function completionsNeeded(until: FanOutOptions["until"], targets: number): number | null {
  if (until === undefined || until === "all") return null;
  const needed = until === "first" ? 1 : until.quorum;
  if (!Number.isSafeInteger(needed) || needed < 1 || needed > targets) {
    throw new InvalidOptionError("until", needed, `a quorum from 1 to the number of targets (${targets})`);
  }
  return needed;
}

/** The call to one target. */
export interface FanOutCall {
  readonly dispatch: Dispatch;
  readonly start: () => void;
}

export interface FanOutPlan {
  /** Makes the calls, none of them started; each tells `done` how its target ended. */
  readonly calls: (done: (outcome: CommandOutcome) => void) => readonly FanOutCall[];
  readonly name: string;
  readonly path: string;
  /** How many targets there are. */
  readonly targets: number;
  readonly needed: number | null;
  readonly signal: AbortSignal | undefined;
}

/** `begin` gets the function that starts the calls. */
export function runFanOut(plan: FanOutPlan, begin: (start: () => void) => void): FanOut<never> {
  const run = new FanOutRun(plan);
  begin(() => run.start());
  // Users who iterate instead need not handle this promise.
  run.outcomes.catch(() => {});
  return run as FanOut as FanOut<never>;
}

class FanOutRun implements FanOut {
  readonly outcomes: Promise<readonly CommandOutcome[]>;
  readonly #plan: FanOutPlan;
  readonly #arrived: CommandOutcome[] = [];
  readonly #wakes = new Set<() => void>();
  /** Enough completed, or enough no longer can, or the user aborted: what is under way is cancelled. */
  #isStopped = false;
  #completions = 0;
  #forgetSignal: (() => void) | null = null;
  #calls: readonly FanOutCall[] = [];
  #resolve: (outcomes: readonly CommandOutcome[]) => void = () => {};
  #reject: (reason: unknown) => void = () => {};

  constructor(plan: FanOutPlan) {
    this.#plan = plan;
    this.outcomes = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
  }

  start(): void {
    const { targets, signal } = this.#plan;
    if (isHopeless(this.#plan)) return this.#reject(impossible(this.#plan, 0));
    if (targets === 0) return this.#end();
    this.#isStopped = signal?.aborted === true;
    if (signal !== undefined && !this.#isStopped) this.#forgetSignal = onAbort(signal, this.#stop);
    this.#calls = this.#plan.calls((outcome) => this.#note(outcome));
    for (const { dispatch, start } of this.#calls) {
      // What was started before may have decided it already.
      if (this.#isStopped) dispatch.abort();
      else start();
    }
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<CommandOutcome, void, void> {
    const expected = isHopeless(this.#plan) ? 0 : this.#plan.targets;
    for (let next = 0; next < expected; next++) {
      while (this.#arrived.length <= next) await this.#news();
      yield this.#arrived[next] as CommandOutcome;
    }
  }

  #news(): Promise<void> {
    return new Promise((resolve) => this.#wakes.add(resolve));
  }

  #note(outcome: CommandOutcome): void {
    this.#arrived.push(outcome);
    if (outcome.status === "completed") this.#completions++;
    if (this.#wakes.size > 0) this.#tellReaders();
    if (this.#arrived.length === this.#plan.targets) this.#end();
    else if (isDecided(this.#plan, this.#completions, this.#arrived.length)) this.#stop();
  }

  #tellReaders(): void {
    for (const wake of this.#wakes) wake();
    this.#wakes.clear();
  }

  readonly #stop = (): void => {
    if (this.#isStopped) return;
    this.#isStopped = true;
    for (const { dispatch } of this.#calls) dispatch.abort();
  };

  #end(): void {
    const { signal, needed } = this.#plan;
    this.#forgetSignal?.();
    if (signal?.aborted === true) this.#reject(signal.reason);
    else if (needed !== null && this.#completions < needed) this.#reject(impossible(this.#plan, this.#completions));
    else this.#resolve(this.#arrived);
  }
}

type Wanted = Pick<FanOutPlan, "name" | "path" | "needed" | "targets">;

/** Not even all targets would be enough: nobody is asked. */
function isHopeless({ needed, targets }: Wanted): boolean {
  return needed !== null && needed > targets;
}

/** Enough completed, or enough no longer can. */
function isDecided({ needed, targets }: Wanted, completions: number, arrived: number): boolean {
  if (needed === null) return false;
  return completions >= needed || completions + (targets - arrived) < needed;
}

function impossible({ name, path, needed, targets }: Wanted, completions: number): CommandError {
  const message = `only ${completions} of ${targets} targets completed, ${needed} were needed`;
  return new CommandError({ status: "failed", code: "QUORUM_IMPOSSIBLE", message, path, name, commandId: "" });
}
