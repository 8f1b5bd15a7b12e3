/** Counts the handlers that have started, and lets one caller wait for a count. */
export class Counter {
  count = 0;
  #awaited: { readonly count: number; readonly resolve: () => void } | null = null;

  add(): void {
    if (++this.count === this.#awaited?.count) this.#awaited.resolve();
  }

  /** Resolves when this many more handlers have started. */
  next(more: number): Promise<void> {
    return new Promise((resolve) => (this.#awaited = { count: this.count + more, resolve }));
  }
}
