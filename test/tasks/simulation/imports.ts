/** Users of `checkpoint` and `wake`: imports that store some pages, and then snooze until they are approved. */
import { CHECKPOINTS_PREFIX } from "../../../machines/store/ledger.js";
import { snooze, type TaskContext, tasks } from "../../../src/services.js";
import { wholeStore } from "../../../src/coordination/store/store.js";
import { type Leaf, pick, type Stage } from "../../coordination/simulation/stage.js";

const PAGES = 12;
const SNOOZE_MS = 86_400_000;

interface Import {
  /** By name, the first value that any attempt has got. */
  readonly seen: Map<string, number>;
  isApproved: boolean;
  /** A wake after the approval has resolved. */
  isWoken: boolean;
  /** The process of a user who is cancelling it, and will then delete it. */
  canceller?: Leaf | null;
  /** Called when an attempt has found no approval. */
  onWaiting(): void;
}

export class Imports {
  readonly #stage: Stage;
  readonly #imports = new Map<string, Import>();
  #values = 0;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  work(leaf: Leaf): Promise<unknown> {
    return tasks(leaf.node).work({ import: (task: TaskContext) => this.#run(leaf, task) }, { slots: 4 });
  }

  /** An import is approved just before its snooze, or deleted, or left until the faults are over. */
  async act(leaf: Leaf): Promise<void> {
    const id = `import ${this.#imports.size}`;
    const entry: Import = { seen: new Map(), isApproved: false, isWoken: false, onWaiting: () => {} };
    const waiting = new Promise<void>((resolve) => (entry.onWaiting = resolve));
    const fate = pick(this.#stage.random, "approved", "deleted", "left", "left");
    this.#imports.set(id, entry);
    await tasks(leaf.node).create({ type: "import", id });
    if (fate === "left") return;
    await Promise.race([waiting, leaf.pause(2_000)]);
    if (fate === "approved") return await this.#approve(leaf, id, entry);
    entry.canceller = leaf;
    const cancelling = tasks(leaf.node).cancel(id);
    const state = await cancelling.finally(() => (entry.canceller = null));
    if (state === "cancelled") await tasks(leaf.node).delete(id);
  }

  /** Ends the imports whose users have left them, or have died. */
  async settle(leaf: Leaf): Promise<void> {
    const board = tasks(leaf.node);
    for (const { id, state } of await board.list({ type: "import" })) {
      const entry = this.#imports.get(id) as Import;
      if (entry.canceller?.host.isAlive === true) continue;
      if (state === "cancelled" || state === "dead") await board.delete(id);
      else if (!entry.isWoken) await this.#approve(leaf, id, entry);
      else if (((await board.get(id))?.dueMs ?? 0) > leaf.node.clock.wallNow() + SNOOZE_MS / 2)
        this.#stage.breaks(`${id} has slept through its wake`);
    }
  }

  async faults({ node }: Leaf): Promise<readonly string[]> {
    const { entries } = await wholeStore(node).list(CHECKPOINTS_PREFIX);
    return entries.length === 0 ? [] : [`${entries.length} keys of checkpoints are left after their tasks`];
  }

  async #approve({ node }: Leaf, id: string, entry: Import): Promise<void> {
    entry.isApproved = true;
    await tasks(node).wake(id);
    entry.isWoken = true;
  }

  async #run(leaf: Leaf, { id, checkpoint }: TaskContext): Promise<void> {
    const entry = this.#imports.get(id) as Import;
    const storedBefore = new Set(entry.seen.keys());
    for (let page = 0; page < PAGES; page += 1) {
      const name = `page ${page}`;
      const value = await checkpoint(name, async () => {
        if (storedBefore.has(name)) this.#stage.breaks(`the stored checkpoint ${name} of ${id} runs again`);
        await leaf.pause(this.#stage.random() * 150);
        this.#values += 1;
        return this.#values;
      });
      const first = entry.seen.get(name) ?? value;
      if (value !== first) this.#stage.breaks(`the checkpoint ${name} of ${id} was ${first}, and is now ${value}`);
      entry.seen.set(name, first);
    }
    if (entry.isApproved) return;
    entry.onWaiting();
    await leaf.pause(this.#stage.random() * 200);
    throw snooze(SNOOZE_MS);
  }
}
