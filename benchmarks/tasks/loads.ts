/** The same work for all who are compared. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Reading } from "../harness/bench.js";
import { quantile } from "../harness/rows.js";

export const WORKERS = 100;
export const CONTENDERS = 8;
/** Tasks of one measurement of the board's rate. */
export const FLOWING = 12_000;
export const INPUT = { sku: "A1", count: 3 };

/** Tasks that are created together, and how many may be open before the next ones are. */
const CHUNK = 200;
const OPEN_MAX = 600;

export function latencies(label: string, valuesMs: readonly number[]): readonly Reading[] {
  return [50, 95, 99].map((rank) => ({
    case: `${label}, p${rank}`,
    unit: "µs",
    value: 1_000 * quantile(valuesMs, rank / 100),
  }));
}

function rate(label: string, count: number, sinceMs: number): Reading {
  return { case: `${label}, rate`, unit: "1/s", value: (1_000 * count) / (performance.now() - sinceMs) };
}

/** Keeps workers supplied, and counts what is confirmed as completed. */
export class Flow {
  #open = 0;
  #wanted = 0;
  #goOn = (): void => {};

  readonly completed = (): void => {
    if ((this.#open -= 1) === this.#wanted) this.#goOn();
  };

  async measure(total: number, create: (count: number) => Promise<unknown>): Promise<readonly Reading[]> {
    const sinceMs = performance.now();
    for (let rest = total; rest > 0; rest -= CHUNK) {
      this.#open += Math.min(rest, CHUNK);
      await create(Math.min(rest, CHUNK));
      await this.#until(OPEN_MAX);
    }
    await this.#until(0);
    return [rate("create + claim + complete", total, sinceMs)];
  }

  async #until(open: number): Promise<void> {
    this.#wanted = open;
    if (this.#open > open) await new Promise<void>((resolve) => (this.#goOn = resolve));
  }
}

/** All want the next task, each one at a time, until so many are claimed. A claim resolves to its task's id. */
export async function contend(total: number, clients: readonly (() => Promise<string>)[]): Promise<readonly Reading[]> {
  const [ids, sinceMs] = [new Set<string>(), performance.now()];
  let rest = total;
  const compete = async (claim: () => Promise<string>): Promise<number> => {
    let count = 0;
    for (; rest-- > 0; count += 1) ids.add(await claim());
    return count;
  };
  const most = Math.max(...(await Promise.all(clients.map(compete))));
  return [
    rate("8 contend", total, sinceMs),
    { case: "8 contend, top client", unit: "shares", value: (most * clients.length) / total },
    { case: "8 contend, doubled", unit: "tasks", value: total - ids.size },
  ];
}

export function nap(): Promise<number> {
  return sleep(10, 1);
}

export function overhead(label: string, ratio: number): Reading {
  return { case: `10 ms tasks on 16 workers, ${label}`, unit: "%", value: 100 * (ratio - 1) };
}

/** Milliseconds. */
export async function timed(act: () => Promise<unknown>): Promise<number> {
  const sinceMs = performance.now();
  await act();
  return performance.now() - sinceMs;
}
