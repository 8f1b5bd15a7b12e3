/** Tasks under a limit of 1, and urgent tasks behind old ones, and what the root's own record must show of their order. */
import { type RunningTask, type TaskOptions, tasks, type TrailEntry } from "../../../src/services.js";
import { type Leaf, pick, type Stage } from "../../coordination/simulation/stage.js";

/** The root's `ageingMs` in the runs with these tasks. */
export const AGEING_MS = 20;

const BURSTS_MAX = 3;
const ENDS: ReadonlySet<string> = new Set(["task.completed", "task.died"]);

/** A task's id is `entry KEY NUMBER`, `campaign NUMBER` or `urgent NUMBER`. */
export class Orders {
  readonly #stage: Stage;
  #bursts = 0;
  #created = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  work(leaf: Leaf): Promise<unknown> {
    const handler = (): Promise<void> => leaf.pause(this.#stage.random() * 200);
    const credit = async ({ attempt }: RunningTask): Promise<void> => {
      await handler();
      if (attempt === 1) throw new Error("conflict");
    };
    return tasks(leaf.node).work({ debit: handler, credit, campaign: handler, urgent: handler }, { slots: 1 });
  }

  async act(leaf: Leaf): Promise<void> {
    const burst = ++this.#bursts;
    if (burst > BURSTS_MAX) return;
    const create = (count: number, options: () => TaskOptions): Promise<unknown> =>
      Promise.all(Array.from({ length: count }, () => tasks(leaf.node).create(options())));
    const runAt = leaf.node.clock.wallNow() + 2_500;
    await Promise.all([
      create(4, () => this.#entry("now")),
      create(4, () => ({ ...this.#entry(`dated-${burst}`), runAt })),
      create(8, () => ({ type: "campaign", id: `campaign ${++this.#created}` })),
    ]);
    await leaf.pause(10 * AGEING_MS);
    await create(2, () => ({ type: "urgent", id: `urgent ${++this.#created}`, priority: 9 }));
  }

  #entry(key: string): TaskOptions {
    const type = pick(this.#stage.random, "debit", "credit");
    return { type, id: `entry ${key} ${++this.#created}`, limit: { key, max: 1 }, retry: { initialDelayMs: 0 } };
  }
}

/** TK14: an entry is claimed only when all earlier entries of its key have ended. */
export function overtakenEntries(trail: readonly TrailEntry[]): readonly string[] {
  const unfinished = new Set<string>();
  for (const { what, task = "" } of trail) {
    const [kind, key] = task.split(" ");
    if (kind !== "entry") continue;
    if (what === "task.created") unfinished.add(task);
    if (ENDS.has(what)) unfinished.delete(task);
    if (what !== "task.claimed") continue;
    const first = [...unfinished].find((id) => id.startsWith(`entry ${key} `));
    if (first !== task) return [`${task} was claimed before ${first}`];
  }
  return Array.from(unfinished, (id) => `${id} never ends`);
}

/** TK15: while an urgent task waits, no two tasks of a campaign are claimed in a row. */
export function starvedTasks(trail: readonly TrailEntry[]): readonly string[] {
  const unclaimed = new Set<string>();
  let passed = 0;
  for (const { what, task = "" } of trail) {
    if (task.startsWith("urgent ")) {
      if (what === "task.created") unclaimed.add(task);
      else if (what === "task.claimed") unclaimed.delete(task);
      passed = 0;
    } else if (task.startsWith("campaign ") && what === "task.claimed" && unclaimed.size > 0) {
      passed += 1;
      if (passed > 1) return [`${task} was claimed in the turn of ${[...unclaimed].join(", ")}`];
    }
  }
  return [];
}
