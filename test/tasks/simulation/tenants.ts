/** Tenants whose tasks have fair keys and several limits, and what the root's own record must show of them. */
import { type TaskOptions, tasks, type TrailEntry } from "../../../src/services.js";
import { type Leaf, pick, type Stage } from "../../coordination/simulation/stage.js";

const BURSTS_MAX = 3;
const TOTAL = { key: "all tenants", max: 2 };
const RATE = { key: "all tenants", max: 3, perMs: 200 };

/** A task's id is `TYPE TENANT NUMBER`. The tenant `none` has no fair key. */
function tenantOf(id: string): string {
  return id.split(" ")[1] ?? "";
}

export class Tenants {
  readonly #stage: Stage;
  #bursts = 0;
  #created = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  work(leaf: Leaf): Promise<unknown> {
    const handler = (): Promise<void> => leaf.pause(this.#stage.random() * 150);
    return tasks(leaf.node).work({ turn: handler, quota: handler }, { slots: 2 });
  }

  async act({ node }: Leaf): Promise<void> {
    if ((this.#bursts += 1) > BURSTS_MAX) return;
    const turns = ["a", "a", "a", "a", "a", "a", "none", "none", "b", "b"].map((tenant) => this.#task("turn", tenant));
    const quotas = ["a", "a", "a", "b", "b", "none"].map((tenant) => {
      const own = { key: `tenant ${tenant}`, max: 1 };
      const limits = pick(this.#stage.random, [own, TOTAL], [own, TOTAL, RATE], [RATE, own, TOTAL]);
      return { ...this.#task("quota", tenant), limits };
    });
    await Promise.all([...turns, ...quotas].map((options) => tasks(node).create(options)));
  }

  #task(type: string, tenant: string): TaskOptions {
    const id = `${type} ${tenant} ${(this.#created += 1)}`;
    return { type, id, priority: pick(this.#stage.random, 0, 0, 5), ...(tenant !== "none" && { fairKey: tenant }) };
  }

  /** TK13 */
  async faults({ node }: Leaf): Promise<readonly string[]> {
    const limited = await tasks(node).list({ type: "quota", state: "limited" });
    return limited.map(({ id }) => `${id} never passes its limits`);
  }
}

/** TK12: no tenant has two tasks claimed while another one waits without a claim. */
export function skippedTurns(trail: readonly TrailEntry[]): readonly string[] {
  const unclaimed = new Set<string>();
  /** By tenant, the others that waited at its last claim and have had none since. */
  const owed = new Map<string, Set<string>>();
  for (const { what, task = "" } of trail) {
    if (!task.startsWith("turn ")) continue;
    if (what === "task.created") unclaimed.add(task);
    if (what !== "task.claimed") continue;
    const tenant = tenantOf(task);
    const [skipped] = owed.get(tenant) ?? [];
    if (skipped !== undefined) return [`${task} was claimed in the turn of ${skipped}`];
    unclaimed.delete(task);
    owed.set(tenant, new Set(Array.from(unclaimed, tenantOf)));
    for (const others of owed.values()) others.delete(tenant);
  }
  return [];
}

/** TK4 for each of a task's limits. */
export function exceededLimits(trail: readonly TrailEntry[]): readonly string[] {
  const running = new Set<string>();
  for (const { what, task = "" } of trail) {
    if (!task.startsWith("quota ")) continue;
    if (what === "task.claimed") running.add(task);
    else running.delete(task);
    const tenants = new Set(Array.from(running, tenantOf));
    if (running.size > TOTAL.max || tenants.size < running.size) return [`${[...running].join(", ")} run at once`];
  }
  return [];
}
