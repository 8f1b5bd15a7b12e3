/** The slots of a worker that prefetches: the board sends it more than it may run, and the rest waits here in order. */
export class WorkerSlots {
  readonly #waiting: { readonly type: string; readonly cost: number; readonly begin: () => void }[] = [];
  #free: number;

  constructor(slots: number) {
    this.#free = slots;
  }

  get waitingTypes(): readonly string[] {
    return this.#waiting.map(({ type }) => type);
  }

  /** Resolves when so many are the caller's, who gives them back by `free`. */
  take(cost: number, type: string): Promise<void> {
    return new Promise((begin) => {
      this.#waiting.push({ type, cost, begin });
      this.free(0);
    });
  }

  /** Returns a function that frees so many at its first call. */
  freeOnce(cost: number): () => void {
    let held = cost;
    return () => {
      const freed = held;
      held = 0;
      this.free(freed);
    };
  }

  free(cost: number): void {
    this.#free += cost;
    for (let next = this.#waiting[0]; next !== undefined && next.cost <= this.#free; next = this.#waiting[0]) {
      this.#free -= next.cost;
      this.#waiting.shift();
      next.begin();
    }
  }
}
