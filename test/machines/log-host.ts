/** A host of one log machine as its machine sees it: tables, time, alarms, tokens. What was decided counts at once. */
import { expect } from "vitest";
import type { Change, Decision, Effects, Facts, LogMachine, Tables } from "../../machines/state/log-machine.js";
import { SteadyMap } from "../../machines/state/steady-map.js";

class MapTables implements Tables {
  readonly #tables = new SteadyMap<SteadyMap<{} | null>>();

  get(table: string, key: string): unknown {
    return this.#tables.get(table)?.get(key);
  }

  size(table: string): number {
    return this.#tables.get(table)?.size ?? 0;
  }

  entries(table: string): Iterable<readonly [key: string, value: unknown]> {
    return this.#tables.get(table) ?? [];
  }

  apply({ table, key, value }: Change): void {
    let entries = this.#tables.get(table);
    if (entries === undefined) this.#tables.set(table, (entries = new SteadyMap()));
    if (value === undefined) entries.delete(key);
    else entries.set(key, value);
    if (entries.size === 0) this.#tables.delete(table);
  }

  /** Names of the tables that have something. */
  get names(): readonly string[] {
    return Array.from(this.#tables, ([name]) => name);
  }
}

export class LogHost<Request, Answer, Told> {
  readonly tables = new MapTables();
  readonly #machine: LogMachine<Request, Answer, Told>;
  readonly #alarms = new Map<string, number>();
  /** What was told to each lease and not yet taken. */
  readonly #told = new Map<string, Told[]>();
  nowMs = 1_000_000;
  lastToken = 0;
  /** Of the latest decision. */
  changes: readonly Change[] = [];

  constructor(machine: LogMachine<Request, Answer, Told>) {
    this.#machine = machine;
  }

  get facts(): Facts {
    return { nowMs: this.nowMs, token: () => (this.lastToken += 1) };
  }

  get alarms(): readonly string[] {
    return Array.from(this.#alarms.keys());
  }

  decide(lease: string, request: Request): Decision<Answer, Told> {
    const decision = this.#machine.decide(this.tables, { request, lease, caller: `node.${lease}` }, this.facts);
    if ("answer" in decision) this.#apply(decision);
    return decision;
  }

  /** The answer, or the code of the refusal. */
  ask(lease: string, request: Request): Answer | string {
    const decision = this.decide(lease, request);
    return "answer" in decision ? decision.answer : decision.refusal.code;
  }

  leave(lease: string, facts: Partial<Facts> = {}): void {
    this.#apply(this.#machine.left(this.tables, lease, { ...this.facts, ...facts }));
    this.#told.delete(lease);
  }

  doubt(lease: string): void {
    this.#apply(this.#machine.doubted?.(this.tables, lease, this.facts) ?? {});
  }

  /** Time goes by, and alarms ring when they are due. */
  pass(durationMs: number): void {
    const untilMs = this.nowMs + durationMs;
    for (;;) {
      const [next] = Array.from(this.#alarms).toSorted(([, one], [, other]) => one - other);
      if (next === undefined || next[1] > untilMs) break;
      this.nowMs = next[1];
      this.ring(next[0]);
    }
    this.nowMs = untilMs;
  }

  ring(key: string): void {
    this.#alarms.delete(key);
    this.#apply(this.#machine.rang(this.tables, key, this.facts));
  }

  /** What the lease was told since it was asked last. */
  told(lease: string): readonly Told[] {
    const told = this.#told.get(lease) ?? [];
    this.#told.delete(lease);
    return told;
  }

  #apply({ changes = [], notices = [], alarms = [] }: Effects<Told>): void {
    this.changes = changes;
    for (const change of changes) this.tables.apply(change);
    for (const { lease, content } of notices) this.#told.set(lease, [...(this.#told.get(lease) ?? []), content]);
    for (const { key, afterMs } of alarms) {
      if (afterMs === null) this.#alarms.delete(key);
      else this.#alarms.set(key, this.nowMs + afterMs);
    }
  }
}

/** For tens of thousands of comparisons: vitest's own is for those that fail. */
export function same(found: unknown, wanted: unknown): void {
  if (JSON.stringify(found) !== JSON.stringify(wanted)) expect(found).toEqual(wanted);
}
