/** Each process writes a growing number under its own key, often gives up on a write, and carries on with the next. */
import { codeOf } from "../../../src/base/mishaps.js";
import { stores } from "../../../src/services.js";
import type { Leaf, Stage, Users } from "./stage.js";

export class StatusUsers implements Users {
  readonly #stage: Stage;
  readonly #latest = new Map<Leaf, number>();

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  async use(leaf: Leaf): Promise<void> {
    const { random } = this.#stage;
    const store = stores(leaf.node);
    const key = `status/${leaf.name}`;
    for (let left = Math.floor(random() * 5); left > 0; left--) {
      const patienceMs = 1 + Math.floor(random() ** 2 * 1_000);
      const abort = new AbortController();
      const wait = random() < 0.5 ? { timeoutMs: patienceMs } : { signal: abort.signal };
      if ("signal" in wait) void leaf.pause(patienceMs).then(() => abort.abort());
      await store.put(key, this.#next(leaf), wait).catch((error: unknown) => {
        if (codeOf(error) !== "WAIT_TIMED_OUT" && error !== abort.signal.reason) throw error;
      });
    }
    await store.put(key, this.#next(leaf));
    const { versions } = await store.history(key, { limit: 12 });
    const numbers = versions.map(({ value }) => value as number);
    const isOutOfOrder = numbers.some((number, place) => number < (numbers[place + 1] ?? 0));
    if (isOutOfOrder && !this.#stage.hasLost)
      this.#stage.breaks(`${key} was written as ${numbers.toReversed().join(", ")}`);
  }

  async conclude(): Promise<void> {}

  #next(leaf: Leaf): number {
    const number = (this.#latest.get(leaf) ?? 0) + 1;
    this.#latest.set(leaf, number);
    return number;
  }
}
