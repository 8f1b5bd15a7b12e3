/**
 * Counts the tasks at the root that are not running, so that a decision can tell whether there is room for another.
 * Tasks that never go to the backlog do not count: they did not wait for room, and must not keep out those that do.
 *
 * A group has the tasks that the same workers can run and that are equally urgent. A lane has the tasks of a group with
 * the same fair key and limits. A task weighs 1, or more if its input exceeds its share of `windowBytes`.
 */
import type { Draft } from "../../state/draft.js";
import { bytesOfData } from "../../state/plain-data.js";
import type { TaskRow } from "../rows.js";
import type { TaskState } from "../task.js";
import type { BacklogLimits } from "./contract.js";

type Terms = TaskRow[1];

export type DueState = "waiting" | "limited";

/** Each root counts afresh. In a log of release 0.3.0, the first four of these tables have another meaning. */
const DELAYED = "window delayed";
const TOTALS = "window";
const LIMITED_LANES = "window lanes";
const KEYS = { waiting: "window groups", limited: "window limited groups" } as const;
const SHARES = { waiting: "window shares", limited: "window limited shares" } as const;

/** The creator of the ticks of schedules. */
export const SCHEDULES = "$schedules";

const GROUP_TERMS = ["needs", "cost", "priority"] as const;
const LANE_TERMS = ["fairKey", "limit", "rateLimit", "limits"] as const;

/** Whether the root must find the task without a look at the backlog: it is for one worker, or it coalesces. */
function isRootBound(terms: Terms): boolean {
  return terms !== null && (terms.worker ?? terms.debounce ?? terms.replace ?? null) !== null;
}

/** Schedules find their ticks without a look at the backlog, too. */
export function mayLeaveRoot(terms: Terms, creator: string): boolean {
  return !isRootBound(terms) && creator !== SCHEDULES;
}

export function groupOf(type: string, terms: Terms): string {
  if (terms === null || (terms.needs ?? terms.cost ?? terms.priority) === undefined) return type;
  const { needs = {}, cost = 1, priority = 0 } = terms;
  const text = `${JSON.stringify(needs)} ${cost} ${priority}`;
  return text === "{} 1 0" ? type : `${type}\n${text}`;
}

export function shareNameOf(group: string, fairKey: string | null): string {
  return fairKey === null ? group : `${group}\n\n${fairKey}`;
}

export function laneOf(type: string, terms: Terms): string {
  const keys = terms === null ? [] : LANE_TERMS.map((name) => keysIn(terms[name]));
  return `${groupOf(type, terms)}\n${keys.some((key) => key !== null) ? JSON.stringify(keys) : ""}`;
}

/** A changed `max` keeps the lane, and with it the order of the key's tasks. */
function keysIn(term: unknown): unknown {
  if (Array.isArray(term)) return term.map(keysIn);
  return typeof term === "object" && term !== null ? (term as { readonly key: string }).key : (term ?? null);
}

/** Returns the terms that all tasks of a group share, and with `hasKeys` those of a lane. */
export function sharedTerms(terms: Terms, hasKeys: boolean): Terms {
  const names: readonly string[] = hasKeys ? [...GROUP_TERMS, ...LANE_TERMS] : GROUP_TERMS;
  return terms === null ? null : Object.fromEntries(Object.entries(terms).filter(([name]) => names.includes(name)));
}

export class Window {
  readonly limits: BacklogLimits;
  readonly #draft: Draft<unknown>;

  constructor(draft: Draft<unknown>, limits: BacklogLimits) {
    this.#draft = draft;
    this.limits = limits;
  }

  /** The weight of a type's delayed tasks. */
  delayed(type: string): number {
    return this.#get(DELAYED, type);
  }

  /** The weight of one fair key's tasks in a group: see `shareNameOf`. */
  held(state: DueState, shareName: string): number {
    return this.#get(SHARES[state], shareName);
  }

  /** How many fair keys of a group have tasks. The tasks without one count as one key. */
  keys(state: DueState, group: string): number {
    return this.#get(KEYS[state], group);
  }

  /** The weight of all tasks. A key counts with at most a window in each line, however many have become due in memory. */
  total(state: DueState): number {
    return this.#get(TOTALS, state);
  }

  /** Call it when a task arrives at the root, with `from` null, and whenever its state changes. */
  moved(row: TaskRow, from: TaskState | null, to: TaskState | null): void {
    const [, terms, , creator] = row;
    if (!mayLeaveRoot(terms, creator)) return;
    if (from !== null) this.#count(row, from, -1);
    if (to !== null) this.#count(row, to, 1);
  }

  clear(): void {
    for (const table of [DELAYED, TOTALS, LIMITED_LANES, ...Object.values(KEYS), ...Object.values(SHARES)])
      this.#draft.clear(table);
  }

  #count(row: TaskRow, state: TaskState, sign: 1 | -1): void {
    if (state !== "delayed" && state !== "waiting" && state !== "limited") return;
    const [type, terms] = row;
    const weight = sign * this.weightOf(row);
    if (state === "delayed") return void this.#add(DELAYED, type, weight);
    const group = groupOf(type, terms);
    const ofKey = this.#add(SHARES[state], shareNameOf(group, terms?.fairKey ?? null), weight);
    if (ofKey === 0 || ofKey === weight) this.#add(KEYS[state], group, sign);
    const inLine = state === "waiting" ? ofKey : this.#add(LIMITED_LANES, laneOf(type, terms), weight);
    const { windowSize } = this.limits;
    this.#add(TOTALS, state, Math.min(inLine, windowSize) - Math.min(inLine - weight, windowSize));
  }

  weightOf(row: TaskRow): number {
    const { windowSize, windowBytes } = this.limits;
    if (row[6] === undefined) return 1;
    return Math.max(1, Math.ceil((bytesOfData(row[6]) * windowSize) / windowBytes));
  }

  #get(table: string, key: string): number {
    return (this.#draft.get(table, key) as number | undefined) ?? 0;
  }

  /** Returns the new value. */
  #add(table: string, key: string, change: number): number {
    const value = this.#get(table, key) + change;
    this.#draft.set(table, key, value > 0 ? value : undefined);
    return value;
  }
}
