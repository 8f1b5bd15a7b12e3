/** What the log keeps of each task: lists instead of objects, and no defaults. The names of the fields would be most of a record. */
import type { Needs } from "./fitting.js";
import type { TaskTerms, TaskWish } from "./requests.js";
import type { TaskState } from "./task.js";

export interface Task extends TaskTerms {
  readonly id: string;
  readonly type: string;
  /** The path of the node that created it, and that node's lease. */
  readonly by: string | null;
  readonly creator: string;
  readonly createdMs: number;
}

export type TaskRow = readonly [wish: TaskWish, by: string | null, creator: string, createdMs: number];

export const NO_NEEDS: Needs = Object.freeze({});

export function toTask(row: TaskRow): Task {
  const wish = row[0];
  return {
    id: wish.id,
    type: wish.type,
    input: wish.input,
    meta: wish.meta ?? null,
    needs: wish.needs ?? NO_NEEDS,
    prefers: wish.prefers ?? NO_NEEDS,
    cost: wish.cost ?? 1,
    priority: wish.priority ?? 0,
    limit: wish.limit ?? null,
    delayMs: wish.delayMs ?? 0,
    waitMs: wish.waitMs ?? null,
    runMs: wish.runMs ?? null,
    attemptsMax: wish.attemptsMax ?? 3,
    backoffMs: wish.backoffMs ?? 1_000,
    worker: wish.worker ?? null,
    idempotencyKey: wish.idempotencyKey ?? null,
    ifUnrunnable: wish.ifUnrunnable ?? "wait",
    by: row[1],
    creator: row[2],
    createdMs: row[3],
  };
}

/** How a task stands. */
export interface Stand {
  readonly state: TaskState;
  readonly sinceMs: number;
  /** When it was due first: who waits for long is more urgent. */
  readonly dueMs: number;
  /** In which it waits. */
  readonly queue: string | null;
  /** Who has it, or had it last; by which token; under which lease while it runs. */
  readonly worker: string | null;
  readonly token: number | null;
  readonly lease: string | null;
  readonly attempts: number;
  readonly interruptions: number;
  /** The worker at which it failed last: another one is to try, if there is one. */
  readonly avoids: string | null;
  /** How often it was redriven. */
  readonly round: number;
}

export type StandRow = ReturnType<typeof toStandRow>;

export function toStandRow(stand: Stand) {
  const { state, sinceMs, dueMs, queue, worker, token, lease, attempts, interruptions, avoids, round } = stand;
  return [state, sinceMs, dueMs, queue, worker, token, lease, attempts, interruptions, avoids, round] as const;
}

export function toStand(row: StandRow): Stand {
  return {
    state: row[0],
    sinceMs: row[1],
    dueMs: row[2],
    queue: row[3],
    worker: row[4],
    token: row[5],
    lease: row[6],
    attempts: row[7],
    interruptions: row[8],
    avoids: row[9],
    round: row[10],
  };
}

export interface Claim {
  readonly lease: string;
  readonly token: number;
  readonly task: string;
  readonly worker: string;
  readonly cost: number;
  /** The key whose limit it counts for. */
  readonly key: string | null;
  /** Nothing that is said by it counts; it is there until its handler has ended. */
  readonly isVoid: boolean;
  /** Its handler has certainly not begun: the worker is to say so first. */
  readonly isOffer: boolean;
}

export type ClaimRow = ReturnType<typeof toClaimRow>;

export function toClaimRow({ task, worker, cost, key, isVoid, isOffer }: Claim) {
  return [task, worker, cost, key, isVoid, isOffer] as const;
}

export function toClaim(lease: string, token: number, row: ClaimRow): Claim {
  return { lease, token, task: row[0], worker: row[1], cost: row[2], key: row[3], isVoid: row[4], isOffer: row[5] };
}

export type EndRow = readonly [message: string, by: string | null, result?: unknown];

/** One operation in the trail. */
export type NoteRow = readonly [what: string, task: string | null, worker: string | null, more?: NoteDetails];

export interface NoteDetails {
  readonly message: string;
  readonly blocker?: string;
}
