/** Who holds how much of what, and who can never get what it waits for. */
import type { Granted } from "./requests.js";

/** One resource in a demand. A file is a resource of which a reader takes 1 and a writer all. */
export interface Share {
  /** Equal for all who compete for it. */
  readonly key: string;
  readonly name: string;
  readonly capacity: number;
  readonly wanted: number;
  readonly least: number;
  /** Null for what is no file. */
  readonly mode: "read" | "write" | null;
}

/** Shares that are granted together. */
export interface Demand {
  /** Of the attempt. */
  readonly token: number;
  readonly id: number;
  readonly shares: readonly Share[];
  readonly sinceMs: number;
  /** Null while it waits. */
  readonly granted: Granted | null;
}

export class Holdings {
  /** By resource, then by attempt. */
  readonly #amounts = new Map<string, Map<number, number>>();
  readonly #keys = new Map<number, Set<string>>();

  constructor(demands: readonly Demand[]) {
    for (const demand of demands) this.add(demand);
  }

  add({ token, shares, granted }: Demand): void {
    if (granted === null) return;
    for (const { key, name } of shares) {
      const amounts = this.#amounts.get(key) ?? new Map<number, number>();
      this.#amounts.set(key, amounts.set(token, (amounts.get(token) ?? 0) + (granted.amounts[name] ?? 0)));
      this.#keys.set(token, (this.#keys.get(token) ?? new Set<string>()).add(key));
    }
  }

  remove(token: number): void {
    for (const key of this.#keys.get(token) ?? []) this.#amounts.get(key)?.delete(token);
    this.#keys.delete(token);
  }

  holds(token: number): boolean {
    return this.#keys.has(token);
  }

  /** A stream's own lock on a file is never in its way. */
  rivals(token: number, { key, mode }: Share): readonly (readonly [token: number, amount: number])[] {
    return Array.from(this.#amounts.get(key) ?? []).filter(([holder]) => mode === null || holder !== token);
  }

  free(token: number, share: Share): number {
    return this.rivals(token, share).reduce((free, [, amount]) => free - amount, share.capacity);
  }

  /** The shares of which there is too little. */
  lacking({ token, shares }: Demand): readonly Share[] {
    return shares.filter((share) => this.free(token, share) < share.least);
  }
}

/** The attempt waits for this resource, which the next one in the cycle holds. */
export interface Wait {
  readonly token: number;
  readonly resource: string;
}

/**
 * Finds deadlocks by graph reduction (Holt, 1972): whoever can get all that it waits for is taken to finish and give everything back. Among
 * those that remain there is a cycle. Each cycle begins with its victim, the youngest attempt, without which the search goes on.
 */
export function findDeadlocks(demands: readonly Demand[]): readonly (readonly [Wait, ...Wait[]])[] {
  const cycles: [Wait, ...Wait[]][] = [];
  for (let rest = reduce(demands); rest.length > 0;) {
    const cycle = cycleAmong(rest);
    const victim = cycle.reduce((youngest, each) => (each.token > youngest.token ? each : youngest));
    const place = cycle.indexOf(victim);
    cycles.push([victim, ...cycle.slice(place + 1), ...cycle.slice(0, place)]);
    rest = reduce(rest.filter(({ token }) => token !== victim.token));
  }
  return cycles;
}

function reduce(demands: readonly Demand[]): readonly Demand[] {
  const holdings = new Holdings(demands);
  for (let rest = demands; ;) {
    const short = rest.filter((demand) => demand.granted === null && holdings.lacking(demand).length > 0);
    const blocked = new Set(short.map(({ token }) => token));
    const finishing = rest.filter(({ token }) => !blocked.has(token));
    if (finishing.length === 0) return rest;
    for (const { token } of finishing) holdings.remove(token);
    rest = rest.filter(({ token }) => blocked.has(token));
  }
}

/** Each of them lacks something that one of them holds, so that every way leads into a cycle. */
function cycleAmong(demands: readonly Demand[]): readonly Wait[] {
  const holdings = new Holdings(demands);
  const way: Wait[] = [];
  for (let next = demands[0]?.token ?? 0; ;) {
    const token = next;
    const place = way.findIndex((wait) => wait.token === token);
    if (place !== -1) return way.slice(place);
    const waits = demands.filter((demand) => demand.token === token && demand.granted === null);
    const share = waits.flatMap((demand) => holdings.lacking(demand))[0] as Share;
    way.push({ token, resource: share.name });
    next = holdings.rivals(token, share).find(([holder]) => holder !== token)?.[0] ?? token;
  }
}
