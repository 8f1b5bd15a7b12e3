/** Bulk operations that span many decisions. */
import { expect, it } from "vitest";
import { LogTables } from "../../../machines/log/log-tables.js";
import { SteadyMap } from "../../../machines/state/steady-map.js";
import type { TaskAnswer, TaskRequest, TasksOptions } from "../../../machines/tasks/requests.js";
import type { TaskState } from "../../../machines/tasks/task.js";
import { createTasks } from "../../../machines/tasks/tasks.js";
import type { AnswerTo } from "../../../src/tasks/client/board-line.js";

/** A queue on a log's real tables, which counts how many rows it reads. */
class Queue {
  reads = 0;
  readonly #tables = new LogTables();
  readonly #machine: ReturnType<typeof createTasks>;
  #token = 0;

  constructor(options: TasksOptions = {}) {
    this.#machine = createTasks({ trailMax: 0, ...options });
  }

  ask(request: TaskRequest): TaskAnswer {
    const tables = this.#tables;
    const counted = <Item>(items: Iterable<Item>): Iterable<Item> => this.#counted(items);
    const table = (name: string) => {
      const view = tables.table(name);
      if (!(view instanceof SteadyMap)) return view;
      const keysFrom = (start: string | null, isBackward: boolean) => counted(view.keysFrom(start, isBackward));
      return { size: view.size, get: (key: string): unknown => view.get(key), keysFrom };
    };
    const decision = this.#machine.decide(
      {
        get: (name, key) => tables.get(name, key),
        size: (name) => tables.size(name),
        entries: (name) => counted(tables.entries(name)),
        table,
      },
      { request, lease: "a", caller: "a" },
      { nowMs: 1_000, token: () => (this.#token += 1) },
    );
    if ("refusal" in decision) throw new Error(decision.refusal.message);
    for (const change of decision.changes ?? []) tables.apply(change, 0);
    return decision.answer;
  }

  *#counted<Item>(items: Iterable<Item>): Iterable<Item> {
    for (const item of items) {
      this.reads += 1;
      yield item;
    }
  }

  create(type: string, count: number): void {
    for (let index = 0; index < count; index += 1)
      this.ask({ type: "task.create", task: { id: `${type} ${index}`, type } });
  }

  /** Decides two tasks at a time, and calls `between` with the next one after the first step. Returns how many it has handled. */
  sweep(action: "cancel" | "redrive", taskType: string, between = (_next: string): void => {}): number {
    const state: TaskState | null = action === "cancel" ? null : "cancelled";
    const call = { action, filter: { state, taskType }, limit: 2, reason: "" } as const;
    const first = this.ask({ type: "task.sweep", ...call }) as AnswerTo<"task.swept" | "bulk.begun">;
    if (first.type === "task.swept") return first.count;
    if (first.rest?.next !== undefined) between(first.rest.next[0]);
    const { ids, untilMs } = this.ask({ type: "bulk.select", ...call, rest: first.rest }) as AnswerTo<"bulk.selected">;
    let total = first.count;
    for (let from = 0; from < ids.length; from += call.limit) {
      const step = { type: "bulk.apply", ...call, ids: ids.slice(from, from + call.limit), untilMs } as const;
      total += (this.ask(step) as AnswerTo<"bulk.applied">).count;
    }
    return total;
  }
}

it.for(["cancel", "redrive"] as const)("a bulk %s reads each row a few times, also those that it skips", (action) => {
  const queue = new Queue();
  for (const type of ["before", "mail", "after"]) queue.create(type, 100);
  if (action === "redrive") for (const type of ["before", "mail", "after"]) queue.sweep("cancel", type);
  queue.reads = 0;
  expect(queue.sweep(action, "mail")).toBe(100);
  expect(queue.reads).toBeGreaterThan(300);
  expect(queue.reads).toBeLessThan(3 * 300);
});

it("a bulk cancel goes on when its next task has been deleted", () => {
  const queue = new Queue({ endedMax: 0 });
  queue.create("mail", 9);
  expect(queue.sweep("cancel", "mail", (id) => void queue.ask({ type: "task.resolve", id }))).toBe(8);
  expect(queue.sweep("cancel", "mail")).toBe(0);
});

it("a bulk retry skips no task when its next one has ended again", () => {
  const queue = new Queue();
  queue.create("mail", 7);
  queue.sweep("cancel", "mail");
  const move = (id: string): void => {
    queue.ask({ type: "task.redrive", id });
    queue.ask({ type: "task.cancel", id, reason: "" });
  };
  expect(queue.sweep("redrive", "mail", move)).toBe(7);
});
