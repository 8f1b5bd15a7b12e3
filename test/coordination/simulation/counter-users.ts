/** They use a machine of their own, which notices whatever is decided twice. */
import type { LogMachine } from "../../../src/index.js";
import { useMachine } from "../../../src/services.js";
import type { Leaf, Stage, Users } from "./stage.js";

export interface CountRequest {
  /** Unlike all others. */
  readonly id: string;
  readonly type: "count" | "look";
}

export interface Counted {
  readonly count: number;
  /** It was there already. */
  readonly isAgain: boolean;
}

const TABLE = "ids";

export const countingMachine: LogMachine<CountRequest, Counted> = {
  name: "counting",
  version: 1,
  decide: (tables, { request: { id, type } }) => {
    const isAgain = tables.get(TABLE, id) !== undefined;
    const answer = { count: tables.size(TABLE) + (type === "count" ? 1 : 0), isAgain };
    return type === "look" ? { answer } : { answer, changes: [{ table: TABLE, key: id, value: 1 }] };
  },
  left: () => ({}),
  rang: () => ({}),
};

export class CounterUsers implements Users {
  readonly #stage: Stage;
  readonly #answered: string[] = [];
  readonly #counts = new Set<number>();
  #ids = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  /** Several at once travel in one call. */
  async use(leaf: Leaf): Promise<void> {
    const length = 1 + Math.floor(this.#stage.random() ** 3 * 4);
    await Promise.all(Array.from({ length }, () => this.#count(leaf)));
  }

  async #count(leaf: Leaf): Promise<void> {
    using counting = useMachine(leaf.node, countingMachine);
    const id = `${leaf.name}:${++this.#ids}`;
    const { count, isAgain } = await counting.propose({ id, type: "count" });
    if (isAgain) this.#stage.breaks(`${id} was decided twice`);
    if (this.#counts.has(count) && !this.#stage.hasLost) this.#stage.breaks(`two were the number ${count}`);
    this.#counts.add(count);
    this.#answered.push(id);
  }

  async conclude(leaf: Leaf): Promise<void> {
    if (this.#stage.hasLost) return;
    const counting = useMachine(leaf.node, countingMachine);
    for (const id of this.#answered.slice(-20)) {
      const { isAgain } = await counting.ask({ id, type: "look" });
      if (!isAgain) this.#stage.breaks(`${id} was answered and is lost`);
    }
  }
}
