import type { Random } from "../../../src/base/time/clock.js";
import { seededRandom } from "../../../src/testing/world/prng.js";

/** Random choices that follow from a seed. */
export class Dice {
  readonly random: Random;

  constructor(seed: number) {
    this.random = seededRandom(seed);
  }

  chance(probability: number): boolean {
    return this.random() < probability;
  }

  pick<const Item>(items: readonly Item[]): Item {
    const item = items[Math.floor(this.random() * items.length)];
    if (item === undefined) throw new Error("there is nothing to pick from");
    return item;
  }

  shuffled<Item>(items: readonly Item[]): Item[] {
    const ranked = items.map((item) => ({ item, rank: this.random() }));
    return ranked.toSorted((a, b) => a.rank - b.rank).map(({ item }) => item);
  }

  /** Half of the durations are spread over all orders of magnitude, because races need short ones. */
  durationMs(maxMs: number): number {
    return Math.round(this.chance(0.5) ? maxMs ** this.random() : maxMs * this.random());
  }
}
