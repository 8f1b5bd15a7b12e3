/** Answers that cost the root much are kept for a while: the larger a board or a run, the less often it is read. */
import type { Endpoint } from "../../node-api/node.js";

/** An answer that is cheaper is not kept, and none is kept longer. */
const [KEPT_MIN_MS, KEPT_MAX_MS] = [500, 10_000];
const ANSWERS_MAX = 32;
/** By default an answer is kept for so many times as long as it took. */
const KEPT_FACTOR = 20;

export class Memo {
  readonly #endpoint: Endpoint;
  readonly #kept = new Map<string, { readonly answer: Promise<unknown>; stopTimer?: () => void }>();
  readonly #lasting = new Map<string, { readonly answer: Promise<unknown>; untilMs: number }>();

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
    void endpoint.ended.then(() => this.clear());
  }

  /** The answer under way or kept for `about`, or else a new one, which is kept for as many milliseconds as `keptMs` says. */
  async get<Value>(
    about: readonly unknown[],
    load: () => Promise<Value>,
    keptMs?: (value: Value) => number,
  ): Promise<Value> {
    const key = JSON.stringify(about);
    const known = this.#kept.get(key);
    if (known !== undefined) return known.answer as Promise<Value>;
    const { clock } = this.#endpoint;
    const startMs = clock.now();
    const answer = load();
    if (this.#kept.size >= ANSWERS_MAX) return answer;
    this.#kept.set(key, { answer });
    const forMs = await answer.then(
      (value) => keptMs?.(value) ?? KEPT_FACTOR * (clock.now() - startMs),
      () => 0,
    );
    this.#keep(key, answer, forMs);
    return answer;
  }

  /** As `get`, but without a limit on the time. Use it for a fixed set of names whose answers are small. */
  async keep<Value>(name: string, load: () => Promise<Value>, keptMs: (value: Value) => number): Promise<Value> {
    const { clock } = this.#endpoint;
    const known = this.#lasting.get(name);
    if (known !== undefined && clock.now() < known.untilMs) return known.answer as Promise<Value>;
    const entry = { answer: load(), untilMs: Infinity };
    this.#lasting.set(name, entry);
    const forMs = await entry.answer.then(keptMs, () => 0);
    entry.untilMs = clock.now() + forMs;
    return entry.answer;
  }

  clear(): void {
    this.#lasting.clear();
    for (const { stopTimer } of this.#kept.values()) stopTimer?.();
    this.#kept.clear();
  }

  #keep(key: string, answer: Promise<unknown>, forMs: number): void {
    const [entry, { clock }] = [this.#kept.get(key), this.#endpoint];
    if (entry?.answer !== answer) return;
    const forget = (): void => void this.#kept.delete(key);
    if (forMs < KEPT_MIN_MS) return forget();
    const timer = clock.setTimeout(forget, Math.min(forMs, KEPT_MAX_MS));
    entry.stopTimer = () => clock.clearTimeout(timer);
  }
}
