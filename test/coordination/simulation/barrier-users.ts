/** They meet at a barrier, again and again. */
import { type Barrier, type BarrierOptions, barriers, type Passage } from "../../../src/services.js";
import { codeOf } from "../../../src/base/mishaps.js";
import { type Leaf, pick, type Stage, type Users } from "./stage.js";

export class BarrierUsers implements Users {
  readonly #stage: Stage;
  readonly #options: BarrierOptions;
  readonly #enough: number;
  readonly #opened = new WeakMap<Leaf, Barrier>();
  /** Participants whose arrival may count, although nobody has told them of its end. */
  readonly #arriving = new Set<string>();
  /** What became of each generation, as those who were there were told. */
  readonly #ends = new Map<number, string>();
  readonly #latest = new Map<Leaf, number>();

  constructor(stage: Stage, participants: readonly string[]) {
    const { random } = stage;
    this.#stage = stage;
    this.#enough = random() < 0.5 ? participants.length : participants.length - 1;
    this.#options = {
      participants,
      threshold: { count: this.#enough },
      timeoutMs: pick(random, 3_000, 10_000),
      onCrash: pick(random, "break", "wait"),
    };
  }

  async use(leaf: Leaf): Promise<void> {
    const barrier = this.#opened.get(leaf) ?? (await barriers(leaf.node).open("loaded", this.#options));
    this.#opened.set(leaf, barrier);
    const { path } = leaf.node;
    this.#arriving.add(path);
    try {
      this.#passed(leaf, await barrier.arrive());
      this.#arriving.delete(path);
    } catch (error) {
      if (codeOf(error) === "BARRIER_BROKEN") this.#ended((error as { generation: number }).generation, "broken");
      else if ((error as { reason?: unknown }).reason === "UNKNOWN_BARRIER") this.#opened.delete(leaf);
      throw error;
    }
  }

  #passed(leaf: Leaf, { generation, arrived, expected, late }: Passage): void {
    const before = this.#latest.get(leaf) ?? 0;
    this.#latest.set(leaf, generation);
    if (this.#stage.hasLost) return;
    if (generation <= before) this.#stage.breaks(`${leaf.name} passed the barrier ${generation} after ${before}`);
    if (late) return;
    const isFirst = !this.#ends.has(generation);
    if (arrived < this.#enough)
      this.#stage.breaks(`${arrived} of ${expected} were enough at the barrier ${generation}`);
    if (isFirst && this.#arriving.size < arrived)
      this.#stage.breaks(`${leaf.name} passed the barrier ${generation} with ${[...this.#arriving].join(", ")} alone`);
    this.#ended(generation, "released");
  }

  #ended(generation: number, how: string): void {
    const before = this.#ends.get(generation) ?? how;
    this.#ends.set(generation, before);
    if (before !== how && !this.#stage.hasLost)
      this.#stage.breaks(`the barrier ${generation} was ${before} and ${how}`);
  }

  async conclude(): Promise<void> {
    const released = [...this.#ends.values()].filter((how) => how === "released").length;
    if (released === 0) this.#stage.note("nobody ever passed the barrier");
  }
}
