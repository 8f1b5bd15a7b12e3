/**
 * Tasks and workers, in tables of which each change is small:
 *
 * `tasks` has what each task is, `stands` how it stands, `ends` how it ended, `failures` what went wrong, `progress` what its worker said;
 * `keys` leads from idempotency keys to tasks, `follows` from tasks to the leases that are told their end.
 * `workers` has who is registered, `loads` what each does, `of <lease>` the workers of a client, `claims <lease>` what they have, by token.
 * Other tables belong to `crew.ts`, `queues.ts`, `blockers.ts` and `trail.ts`.
 */
import { Draft } from "../draft.js";
import type { Facts, Proposal, Tables } from "../log-machine.js";
import { bytesOfData } from "../plain-data.js";
import type { TaskFailure } from "./descriptions.js";
import type { Capabilities } from "./fitting.js";
import type { TaskEnd, TaskNotice, TasksOptions, WorkerWish } from "./requests.js";
import {
  type Claim,
  type ClaimRow,
  type EndRow,
  type NoteDetails,
  type NoteRow,
  type Stand,
  type StandRow,
  type Task,
  type TaskRow,
  toClaim,
  toClaimRow,
  toStand,
  toStandRow,
  toTask,
} from "./rows.js";
import { type TaskEvent, taskTable } from "./task.js";

/** What workers can do that can do the same. */
export interface Kind {
  readonly types: readonly string[];
  readonly capabilities: Capabilities;
  readonly slots: number;
}

export interface Worker extends WorkerWish {
  readonly lease: string;
  readonly path: string | null;
  readonly sinceMs: number;
  readonly kind: string;
}

export interface Load {
  /** Slots in use. */
  readonly used: number;
  /** Tasks that a pulling worker asks for. */
  readonly asked: number;
  /** Its place among the idle of its kind; null if it has no room. */
  readonly place: string | null;
  readonly completed: number;
  readonly failed: number;
  /** Since it completed something. */
  readonly failedInRow: number;
}

export type TasksLimits = Required<TasksOptions>;

export interface BoardContext {
  readonly facts: Facts;
  readonly limits: TasksLimits;
  /** Who asks: the client's lease and its node's path. */
  readonly asker: Pick<Proposal<unknown>, "lease" | "caller">;
}

type TableSort = "claims" | "queue" | "idle";

/** Where `first` has got to in a table. */
interface Cursor {
  readonly entries: Iterator<readonly [string, unknown], unknown>;
  key: string | undefined;
}

/** About what one decision may write before it leaves the rest to the next: a record holds several times as much. */
const DECISION_BYTES = 196_608;
/** What a change or a notice is taken to weigh, beside its names and users' values. */
const ROW_BYTES = 48;

const NO_ROWS: readonly never[] = [];

/** About what a user's value takes in a record, bytes. */
export function weigh(value: unknown): number {
  if (value instanceof Uint8Array) return value.length;
  return value === undefined ? 0 : bytesOfData(value);
}

export class Board extends Draft<TaskNotice> {
  readonly nowMs: number;
  readonly limits: TasksLimits;
  readonly asker: BoardContext["asker"];
  /** Above all that were given out before. */
  readonly token: () => number;
  /** What this decision did. */
  readonly notes: NoteRow[] = [];
  /** What it has to tell, by lease. */
  readonly news = new Map<string, TaskNotice[]>();
  readonly #cursors = new Map<string, Cursor>();
  #bytes = 0;
  /** Fast because: one request reads the same stand many times, and a name that was just put together must be hashed anew. */
  #standId = "";
  #stand: Stand | null = null;
  readonly #names: Readonly<Record<TableSort, Map<string, string>>> = {
    claims: new Map(),
    queue: new Map(),
    idle: new Map(),
  };

  constructor(tables: Tables, { facts, limits, asker }: BoardContext) {
    super(tables);
    this.nowMs = facts.nowMs;
    this.token = facts.token;
    this.limits = limits;
    this.asker = asker;
  }

  /** Whatever can wait for another decision is to (TK7). */
  get isFull(): boolean {
    return this.#bytes > DECISION_BYTES;
  }

  count(bytes: number): void {
    this.#bytes += bytes;
  }

  override set(table: string, key: string, value: unknown): void {
    this.#bytes += ROW_BYTES + table.length + key.length;
    super.set(table, key, value);
  }

  /** The name of one of the tables that are used all the time. */
  tableOf(sort: TableSort, id: string): string {
    let name = this.#names[sort].get(id);
    if (name === undefined) this.#names[sort].set(id, (name = `${sort} ${id}`));
    return name;
  }

  /** Deletes what may not be there. */
  drop(table: string, key: string): void {
    if (this.get(table, key) !== undefined) this.delete(table, key);
  }

  has(id: string): boolean {
    return this.get("tasks", id) !== undefined;
  }

  /** Of a task that the board has, as `stand`. */
  task(id: string): Task {
    return toTask(this.get("tasks", id) as TaskRow);
  }

  stand(id: string): Stand {
    if (id === this.#standId && this.#stand !== null) return this.#stand;
    this.#standId = id;
    return (this.#stand = toStand(this.get("stands", id) as StandRow));
  }

  setStand(id: string, stand: Stand): void {
    this.#standId = id;
    this.#stand = stand;
    this.set("stands", id, toStandRow(stand));
  }

  worker(id: string): Worker | undefined {
    return this.get("workers", id) as Worker | undefined;
  }

  /** Of a worker that is registered. */
  load(id: string): Load {
    return this.get("loads", id) as Load;
  }

  claim(lease: string, token: number): Claim | undefined {
    const row = this.get(this.tableOf("claims", lease), String(token)) as ClaimRow | undefined;
    return row === undefined ? undefined : toClaim(lease, token, row);
  }

  *claims(lease: string): Iterable<Claim> {
    for (const [token, row] of this.entries(this.tableOf("claims", lease)))
      yield toClaim(lease, Number(token), row as ClaimRow);
  }

  setClaim(claim: Claim): void {
    this.set(this.tableOf("claims", claim.lease), String(claim.token), toClaimRow(claim));
  }

  deleteClaim({ lease, token }: Claim): void {
    this.delete(this.tableOf("claims", lease), String(token));
  }

  end(id: string): TaskEnd | undefined {
    const row = this.get("ends", id) as EndRow | undefined;
    if (row === undefined) return undefined;
    const [{ state, round }, [message, by, result]] = [this.stand(id), row];
    return { type: "task.ended", id, state: state as TaskEnd["state"], round, message, by, result };
  }

  failures(id: string): readonly TaskFailure[] {
    return this.#list("failures", id);
  }

  /** Leases, beside that of its creator. */
  followers(id: string): readonly string[] {
    return this.#list("follows", id);
  }

  blockers(id: string): readonly Required<NoteDetails>[] {
    return this.#list("blockers", id);
  }

  #list(table: string, id: string): readonly never[] {
    return (this.get(table, id) as readonly never[] | undefined) ?? NO_ROWS;
  }

  /** Takes the lifecycle's transition; there must be one. */
  move(id: string, event: TaskEvent["type"], change?: Partial<Stand>): void {
    const stand = this.stand(id);
    const state = taskTable[stand.state][event];
    if (state === undefined) throw new TypeError(`${event} in ${stand.state} of task ${id}`);
    this.setStand(id, { ...stand, state, sinceMs: this.nowMs, queue: null, lease: null, ...change });
  }

  /** It names the attempt: the host's timer for an earlier one runs until the decision that ends it has come back from the log. */
  alarmOf(what: "due" | "wait" | "run", id: string): string {
    const { round, token } = this.stand(id);
    return `${what} ${round}.${token ?? 0} ${id}`;
  }

  /** At this time, whichever host there is then. */
  wakeAt(key: string, atMs: number): void {
    this.wake(key, Math.max(0, atMs - this.nowMs), atMs);
  }

  notify(lease: string, notice: TaskNotice): void {
    this.#bytes += ROW_BYTES;
    const news = this.news.get(lease);
    if (news === undefined) this.news.set(lease, [notice]);
    else news.push(notice);
  }

  /** Remembers an operation. */
  note(what: string, task: string | null, worker: string | null, more?: NoteDetails): void {
    // Both names are in rows and notices, too.
    this.#bytes += 3 * ((task?.length ?? 0) + (worker?.length ?? 0));
    if (this.limits.trailMax > 0)
      this.notes.push(more === undefined ? [what, task, worker] : [what, task, worker, more]);
  }

  /** The key that was set first. It goes on where it was: a batch takes hundreds from the front of one table. */
  first(table: string): string | undefined {
    let cursor = this.#cursors.get(table);
    while (cursor?.key === undefined || this.get(table, cursor.key) === undefined) {
      if (this.size(table) === 0) return undefined;
      if (cursor?.key === undefined) cursor = this.#openCursor(table);
      const next = cursor.entries.next();
      cursor.key = next.done === true ? undefined : next.value[0];
    }
    return cursor.key;
  }

  #openCursor(table: string): Cursor {
    const cursor = { entries: this.entries(table)[Symbol.iterator](), key: undefined };
    this.#cursors.set(table, cursor);
    return cursor;
  }
}
