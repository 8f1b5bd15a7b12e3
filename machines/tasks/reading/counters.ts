/** Counts and latencies of claims and pushes. A decision sums its own, and adds them to the one row of `counters`. */
import type { Tables } from "../../state/log-machine.js";
import type { TasksStats } from "./descriptions.js";

type Waits = [count: number, sumMs: number, maxMs: number];
type CountersRow = readonly [claims: Readonly<Waits>, pushes: Readonly<Waits>, lost: number];

const ZERO: CountersRow = [[0, 0, 0], [0, 0, 0], 0];

export class Counters {
  lost = 0;
  readonly #claims: Waits = [0, 0, 0];
  readonly #pushes: Waits = [0, 0, 0];

  get isEmpty(): boolean {
    return this.#claims[0] + this.lost === 0;
  }

  claimed(waitedMs: number, isPushed: boolean): void {
    addWait(this.#claims, waitedMs);
    if (isPushed) addWait(this.#pushes, waitedMs);
  }

  addedTo(tables: Tables): CountersRow {
    const [claims, pushes, lost] = rowOf(tables);
    return [sum(claims, this.#claims), sum(pushes, this.#pushes), lost + this.lost];
  }
}

export function countersOf(tables: Tables): Pick<TasksStats, "claims" | "pushes"> {
  const [claims, pushes, lost] = rowOf(tables);
  return { claims: { ...describe(claims), lost }, pushes: describe(pushes) };
}

function rowOf(tables: Tables): CountersRow {
  return (tables.get("counters", "") as CountersRow | undefined) ?? ZERO;
}

function addWait(waits: Waits, ms: number): void {
  waits[0] += 1;
  waits[1] += ms;
  waits[2] = Math.max(waits[2], ms);
}

function sum(one: Readonly<Waits>, other: Waits): Waits {
  return [one[0] + other[0], one[1] + other[1], Math.max(one[2], other[2])];
}

function describe([count, sumMs, maxWaitMs]: Readonly<Waits>): TasksStats["pushes"] {
  return { count, meanWaitMs: count === 0 ? 0 : sumMs / count, maxWaitMs };
}
