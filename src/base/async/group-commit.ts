/** Writes that arrive together share one transaction. A write never waits for others to arrive. */
import type { Settlers } from "./settlers.js";
import { inMicrotask } from "../microtask.js";

export interface GroupCommitOptions<Item, Outcome> {
  /** Transactions in flight at a time. */
  readonly lanes: number;
  /** The part of a transaction that it takes; from 1 on it goes alone. */
  readonly shareOf: (item: Item) => number;
  /** One outcome for each. */
  readonly write: (items: readonly Item[]) => Promise<readonly Outcome[]>;
  /** Delays each transaction, which then also takes the writes that have arrived meanwhile. It needs `lanes: 1`. */
  readonly inTurn?: (transact: () => Promise<void>) => Promise<void>;
}

interface Waiting<Item, Outcome> extends Settlers<Outcome> {
  readonly item: Item;
}

export class GroupCommit<Item, Outcome> {
  readonly #options: GroupCommitOptions<Item, Outcome>;
  readonly #waiting: Waiting<Item, Outcome>[] = [];
  #busy = 0;

  constructor(options: GroupCommitOptions<Item, Outcome>) {
    this.#options = options;
  }

  add(item: Item): Promise<Outcome> {
    return new Promise((resolve, reject) => {
      if (this.#waiting.push({ item, resolve, reject }) === 1) inMicrotask(() => this.#flush());
    });
  }

  #flush(): void {
    const { lanes, inTurn } = this.#options;
    while (this.#busy < lanes && this.#waiting.length > 0) {
      this.#busy += 1;
      void (inTurn === undefined ? this.#write() : inTurn(() => this.#write()));
    }
  }

  #takeGroup(): readonly Waiting<Item, Outcome>[] {
    const { shareOf } = this.#options;
    let share = 0;
    const beyond = this.#waiting.findIndex(({ item }, place) => (share += shareOf(item)) > 1 && place > 0);
    return this.#waiting.splice(0, beyond < 0 ? Infinity : beyond);
  }

  async #write(): Promise<void> {
    const group = this.#takeGroup();
    try {
      const outcomes = await this.#options.write(group.map(({ item }) => item));
      for (const [place, outcome] of outcomes.entries()) group[place]?.resolve(outcome);
    } catch (error) {
      for (const { reject } of group) reject(error);
    }
    this.#busy -= 1;
    this.#flush();
  }
}
