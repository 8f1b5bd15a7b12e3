/** Knows the ended tasks that both memory and the table of records have, and chooses the oldest for eviction. */
import type { EndedCount, Pending, TaskRecord } from "../../../machines/tasks/backlog/contract.js";
import type { TaskState } from "../../../machines/tasks/task.js";

export interface CachedTask {
  readonly id: string;
  readonly type: string;
  readonly state: TaskState;
  readonly endedMs: number;
  readonly bytes: number;
}

interface CacheLimits {
  readonly cachedMax: number;
  readonly cachedBytesMax: number;
}

export interface RecordLimits extends CacheLimits {
  /** How many due records one statement writes. */
  readonly batchMax: number;
}

export class RecordCache {
  readonly #limits: CacheLimits;
  /** In the order of their writes. */
  readonly #evictable = new Map<string, CachedTask>();
  readonly #pinned = new Map<string, CachedTask>();
  #evictableBytes = 0;

  constructor(limits: CacheLimits) {
    this.#limits = limits;
  }

  /** Call it after each write. */
  written({ records, deleted }: Pending): void {
    for (const [id] of deleted) this.#remove(id);
    for (const record of records) {
      this.#remove(record.id);
      this.#add(record);
    }
  }

  /** Removes and returns the oldest tasks beyond the limits. A deleted task stays for as long as the table counts it. */
  takeExcess(deleted: ReadonlySet<string>): readonly CachedTask[] {
    const { cachedMax, cachedBytesMax } = this.#limits;
    const excess: CachedTask[] = [];
    for (const task of this.#evictable.values()) {
      if (this.#evictable.size <= cachedMax && this.#evictableBytes <= cachedBytesMax) break;
      if (deleted.has(task.id)) continue;
      this.#remove(task.id);
      excess.push(task);
    }
    return excess;
  }

  counts(): readonly EndedCount[] {
    const counts = new Map<string, EndedCount>();
    for (const { type, state } of this.tasks()) {
      const name = `${state} ${type}`;
      counts.set(name, { type, state, count: (counts.get(name)?.count ?? 0) + 1 });
    }
    return [...counts.values()];
  }

  tasks(): readonly CachedTask[] {
    return [...this.#pinned.values(), ...this.#evictable.values()];
  }

  clear(): void {
    this.#evictable.clear();
    this.#pinned.clear();
    this.#evictableBytes = 0;
  }

  #add({ id, type, state, endedMs, bytes, isPinned }: TaskRecord): void {
    if (endedMs === null) return;
    const task = { id, type, state, endedMs, bytes };
    if (isPinned) {
      this.#pinned.set(id, task);
      return;
    }
    this.#evictable.set(id, task);
    this.#evictableBytes += bytes;
  }

  #remove(id: string): void {
    this.#evictableBytes -= this.#evictable.get(id)?.bytes ?? 0;
    this.#evictable.delete(id);
    this.#pinned.delete(id);
  }
}
