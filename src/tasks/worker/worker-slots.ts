interface Prefetched {
  readonly id: string;
  readonly type: string;
  readonly cost: number;
  readonly begin: (taken: number) => void;
}

/** The slots of a worker that prefetches: the board sends it more than it may run, and the rest waits here in order. */
export class WorkerSlots {
  readonly #waiting: Prefetched[] = [];
  #free: number;

  constructor(slots: number) {
    this.#free = slots;
  }

  get waiting(): readonly Pick<Prefetched, "id" | "type">[] {
    return this.#waiting;
  }

  /** Resolves when the task may start, with the number of slots that the caller gives back by `free`. */
  take(cost: number, { id, type }: Pick<Prefetched, "id" | "type">): Promise<number> {
    return new Promise((begin) => {
      this.#waiting.push({ id, type, cost, begin });
      this.free(0);
    });
  }

  /** Starts a waiting task without slots of its own, if it costs at most `room`. Returns its cost, or else undefined. */
  startOnLoan(id: string, room: number): number | undefined {
    const place = this.#waiting.findIndex((each) => each.id === id && each.cost <= room);
    const [task] = place === -1 ? [] : this.#waiting.splice(place, 1);
    task?.begin(0);
    this.free(0);
    return task?.cost;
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
      next.begin(next.cost);
    }
  }
}
