/** What a key's value is when several were written of which none knew the others. */
import { isSameData } from "../state/plain-data.js";
import { compareTimes, type HybridTime } from "./hybrid-clock.js";

/** One write. */
export interface Version {
  readonly actor: string;
  /** The actor's count when it wrote this; no two writes have the same actor and count. */
  readonly count: number;
  readonly time: HybridTime;
  /** Missing for a deletion. */
  readonly value?: unknown;
  /** What it was written over, kept where an application decides. */
  readonly over?: Pick<Version, "actor" | "count" | "value">;
}

export interface Conflict {
  readonly key: string;
  /** In the same order everywhere. No value: it was deleted. */
  readonly siblings: readonly Version[];
  /** What all of them were written over; missing if that is not known, or was not one value. */
  readonly ancestor?: unknown;
}

/** Depends on its arguments alone: all replicas call it, and all must get the same. */
export type ConflictStrategy =
  /** By hybrid clocks. All others are lost. */
  | { readonly type: "last_writer_wins" }
  /** Commutative, associative and idempotent, as those of `mergers`. A write wins over a deletion that did not know it. */
  | { readonly type: "merge_function"; readonly merge: Merger }
  /** Undefined deletes the key. The result is written over the siblings, so that they are asked about once. */
  | { readonly type: "application_callback"; readonly decide: (conflict: Conflict) => unknown }
  /** Whoever reads gets all of them, until somebody writes. */
  | { readonly type: "reject" };

export type Merger = (one: unknown, other: unknown) => unknown;

export type Reading =
  | { readonly kind: "value"; readonly value: unknown }
  | { readonly kind: "none" }
  | { readonly kind: "conflict"; readonly conflict: Conflict };

/** What a key's versions say together: the same at each replica that has them. */
export function resolve(key: string, versions: readonly Version[], strategy: ConflictStrategy): Reading {
  const [first, ...others] = versions;
  if (first === undefined) return { kind: "none" };
  if (others.every(({ value }) => isSameData(value, first.value))) return toReading(first.value);
  switch (strategy.type) {
    case "last_writer_wins":
      return toReading(versions.reduce((latest, each) => (isLater(each, latest) ? each : latest)).value);
    case "merge_function": {
      const written = inOrder(versions).filter(({ value }) => value !== undefined);
      const [start, ...rest] = written.map(({ value }) => value);
      return toReading(rest.reduce((merged, value) => strategy.merge(merged, value), start));
    }
    case "application_callback":
      return toReading(strategy.decide(conflictOf(key, versions)));
    default:
      return { kind: "conflict", conflict: conflictOf(key, versions) };
  }
}

function toReading(value: unknown): Reading {
  return value === undefined ? { kind: "none" } : { kind: "value", value };
}

function isLater(one: Version, other: Version): boolean {
  return (compareTimes(one.time, other.time) || (one.actor > other.actor ? 1 : -1)) > 0;
}

function inOrder(versions: readonly Version[]): readonly Version[] {
  return versions.toSorted((one, other) => (one.actor < other.actor ? -1 : 1));
}

function conflictOf(key: string, versions: readonly Version[]): Conflict {
  const siblings = inOrder(versions);
  const over = siblings[0]?.over;
  const isCommon =
    over !== undefined && siblings.every((each) => each.over?.actor === over.actor && each.over.count === over.count);
  return isCommon ? { key, siblings, ancestor: over.value } : { key, siblings };
}
