/** What became of the tasks, by the board's own trail and by what the workers say they did. */
import type { TrailEntry } from "../../../services.js";

export interface Totals {
  readonly tasks: number;
  readonly completed: number;
  /** Created, and never completed. */
  readonly lost: number;
  /** Done by more than one handler, or completed more than once. */
  readonly doubled: number;
  /** Attempts that ended with their worker, and those that failed. */
  readonly interrupted: number;
  readonly failed: number;
}

export class Account {
  readonly #say: (text: string) => void;
  /** By task. */
  readonly #completions = new Map<string, number>();
  readonly #interrupted: string[] = [];
  readonly #done = new Set<string>();
  readonly #doubled = new Set<string>();
  #failed = 0;

  constructor(say: (text: string) => void) {
    this.#say = say;
  }

  take({ what, task = "", worker }: TrailEntry): void {
    if (what === "task.created") this.#completions.set(task, 0);
    if (what === "task.failed" || what === "task.died") this.#failed += 1;
    if (what === "task.interrupted") this.#interrupted.push(task);
    if (what !== "task.completed") return;
    this.#completions.set(task, (this.#completions.get(task) ?? 0) + 1);
    if (this.#interrupted.includes(task)) this.#say(`${worker} has completed "${task}" instead.`);
  }

  /** A handler has done the task's work. */
  done(task: string): void {
    (this.#done.has(task) ? this.#doubled : this.#done).add(task);
  }

  get totals(): Totals {
    const counts = [...this.#completions.values()];
    const lost = counts.filter((count) => count === 0).length;
    const doubled = [...this.#completions].filter(([task, count]) => count > 1 || this.#doubled.has(task)).length;
    return {
      tasks: counts.length,
      completed: counts.length - lost,
      lost,
      doubled,
      interrupted: this.#interrupted.length,
      failed: this.#failed,
    };
  }
}
