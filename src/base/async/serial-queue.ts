/** Runs jobs one at a time, in the order of `run`. Jobs with different keys run independently. */
export class SerialQueue {
  readonly #tails = new Map<string, Promise<void>>();

  /** Resolves when the jobs now queued under `key` have settled. Returns undefined if there are none. */
  drained(key = ""): Promise<void> | undefined {
    return this.#tails.get(key);
  }

  /** Starts `job` once earlier jobs with the same key have settled, or at once if there are none. */
  run<Value>(job: () => Promise<Value>, key = ""): Promise<Value> {
    const result = this.#tails.get(key)?.then(job) ?? new Promise<Value>((resolve) => resolve(job()));
    const leave = (): void => {
      if (this.#tails.get(key) === tail) this.#tails.delete(key);
    };
    const tail = result.then(leave, leave);
    this.#tails.set(key, tail);
    return result;
  }
}
