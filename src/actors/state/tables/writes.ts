/** Turns commits and expiry into changes of a shard's tables. */
import type { Change, Tables } from "../../../../machines/state/log-machine.js";
import type { Decided } from "../../../log/decisions.js";
import type { Commit, CommitOutcome, ExpireOutcome, QueueTrim } from "../state.js";
import {
  ACTORS,
  COUNTERS,
  DEAD_LETTERS,
  keyName,
  KEYS,
  OUTBOX_QUEUES,
  queueTable,
  toActorEntry,
  toDeadLetterEntry,
} from "./layout.js";
import { changeHistory } from "./table-history.js";

const COMMITTED = { status: "committed" } as const;

/** The entries of one table that one call of `expire` looks at. */
const SWEEP_BATCH = 5_000;

export function decideCommit(tables: Tables, commit: Commit): Decided<CommitOutcome> {
  const { actors = [], deletions = [], keys = [], counters = [], deadLetters = [] } = commit;
  const repeated = keys.filter((key) => tables.get(KEYS, keyName(key)) !== undefined);
  if (repeated.length > 0)
    return { result: { status: "duplicate", keys: repeated.map(({ id, key }) => ({ id, key })) } }; // AST3
  const changes: Change[] = [];
  for (const actor of actors) changes.push({ table: ACTORS, key: actor.id, value: toActorEntry(actor) });
  for (const id of deletions) changes.push({ table: ACTORS, key: id });
  for (const key of keys) changes.push({ table: KEYS, key: keyName(key), value: key.expiresAtMs });
  for (const key of commit.freedKeys ?? []) changes.push({ table: KEYS, key: keyName(key) });
  for (const [key, value] of counters) changes.push({ table: COUNTERS, key, value });
  for (const letter of deadLetters)
    changes.push({ table: DEAD_LETTERS, key: letter.key, value: toDeadLetterEntry(letter) });
  changeQueues(tables, commit, changes);
  if (commit.history !== undefined) changeHistory(tables, commit.history, changes);
  return { changes, result: COMMITTED, maySpanRecords: true }; // AST1
}

function changeQueues(tables: Tables, { messages = [], trims = [] }: Commit, changes: Change[]): void {
  const hasMessages = new Map<string, boolean>();
  for (const trim of trims) {
    const left = trimQueue(tables, trim, changes);
    if (trim.box === "outbox") hasMessages.set(trim.queue, left > 0);
  }
  for (const message of messages.toSorted((left, right) => left.sequence - right.sequence)) {
    changes.push({ table: queueTable(message), key: String(message.sequence), value: message.data });
    if (message.box === "outbox") hasMessages.set(message.queue, true);
  }
  for (const [key, has] of hasMessages) {
    const had = tables.get(OUTBOX_QUEUES, key) !== undefined;
    if (has !== had) changes.push({ table: OUTBOX_QUEUES, key, value: has || undefined });
  }
}

/** Returns how many messages are left. */
function trimQueue(tables: Tables, trim: QueueTrim, changes: Change[]): number {
  const table = queueTable(trim);
  let left = tables.size(table);
  for (const [key] of tables.entries(table)) {
    if (Number(key) > trim.through) break;
    changes.push({ table, key });
    left -= 1;
  }
  return left;
}

/** Finds what has expired. One pass over the tables takes several calls, so that no call holds up the shard. */
export class ExpirySweep {
  #pass: Iterator<Change | null> | null = null;
  #nowMs = 0;

  decide(tables: Tables, nowMs: number): Decided<ExpireOutcome> {
    this.#nowMs = nowMs;
    const pass = (this.#pass ??= this.#walk(tables));
    const changes: Change[] = [];
    for (let seen = 0; seen < SWEEP_BATCH && this.#pass !== null; seen++) {
      const next = pass.next();
      if (next.done === true) this.#pass = null;
      else if (next.value !== null) changes.push(next.value);
    }
    const ids = changes.filter(({ table }) => table === ACTORS).map(({ key }) => key);
    return { changes, result: { status: "committed", ids, hasMore: this.#pass !== null }, maySpanRecords: true };
  }

  /** Yields a deletion or null for each entry. */
  *#walk(tables: Tables): Iterator<Change | null> {
    for (const table of [KEYS, ACTORS, DEAD_LETTERS]) {
      for (const [key, value] of tables.entries(table)) {
        const expiresAtMs = typeof value === "number" ? value : (value as readonly (number | null)[])[1];
        yield (expiresAtMs ?? Infinity) <= this.#nowMs ? { table, key } : null;
      }
    }
  }
}
