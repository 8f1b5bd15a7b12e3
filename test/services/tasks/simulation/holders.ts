/** Who is at work on what, as only a simulation can know it: checked whenever somebody begins. */
import type { RunningTask, TaskOptions } from "../../../../src/services.js";
import { clientOf } from "../../../../src/services/client/client.js";
import type { UsedLease } from "../../../../src/services/client/used-lease.js";
import type { Leaf, Stage } from "../../simulation/stage.js";

export const SLOTS = 2;

interface Holder {
  readonly leaf: Leaf;
  readonly lease: UsedLease | null;
  readonly task: RunningTask;
  readonly options: TaskOptions;
}

/** Null when its node ends. */
export function leaseOf({ node }: Leaf): Promise<UsedLease | null> {
  return clientOf(node)
    .lease()
    .catch(() => null);
}

/** Whether the process may rely on what it holds. */
export function isSure({ leaf, lease }: Pick<Holder, "leaf" | "lease">): boolean {
  return leaf.host.isAlive && lease !== null && lease.state !== "lost";
}

export class Holders {
  readonly #stage: Stage;
  readonly #all = new Set<Holder>();

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  /** `isRevocable`: the board may have taken it from a worker that has not heard so yet. Returns how to say that it has ended. */
  begin(holder: Holder, { isRevocable }: { readonly isRevocable: boolean }): () => void {
    const { leaf, task, options } = holder;
    const stage = this.#stage;
    stage.note(`${leaf.name} begins ${task.id} by ${task.token}`);
    const sure = [...this.#all.add(holder)].filter(isSure);
    const owners = sure.filter((each) => each.task.id === task.id);
    if (owners.length > 1 && !isRevocable) stage.breaks(`${task.id} has ${owners.length} living tokens`);
    const keyed = sure.filter((each) => each.options.limit?.key === options.limit?.key).length;
    if (keyed > (options.limit?.max ?? Infinity)) stage.breaks(`${keyed} run with the key ${options.limit?.key}`);
    const used = sure.reduce((sum, each) => sum + (each.leaf === leaf ? (each.options.cost ?? 1) : 0), 0);
    if (used > SLOTS) stage.breaks(`${leaf.name} uses ${used} of ${SLOTS} slots`);
    return () => this.#all.delete(holder);
  }
}
