/** Users of pause, debounce, replace, retries without a delay and bulk operations, and what must be true of them in the end. */
import { whenAborted } from "../../../src/base/async/abort.js";
import { tasks, type TrailEntry } from "../../../src/services.js";
import { type Leaf, pick, type Stage } from "../../coordination/simulation/stage.js";

/** The root's `endedMax`: above what the users of one run end. */
export const ENDED_MAX = 400;

export class FlowUsers {
  readonly #stage: Stage;
  /** By debounce key, the latest input that the root has confirmed, and the latest that a handler got. */
  readonly #confirmed = new Map<string, number>();
  readonly #indexed = new Map<string, number>();
  /** The ids of the tasks of the type `save`, which all have one key. */
  readonly #saves = new Set<string>();
  readonly #isDebouncing: boolean;
  #edits = 0;
  #isFlooding: boolean;

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#isFlooding = stage.random() < 0.1;
    this.#isDebouncing = stage.random() < 0.5;
  }

  work(leaf: Leaf): Promise<unknown> {
    return tasks(leaf.node).work(
      {
        index: ({ input }) => {
          const [key, edit] = input as [string, number];
          this.#indexed.set(key, Math.max(edit, this.#indexed.get(key) ?? 0));
          return leaf.pause(300);
        },
        save: async ({ attempt }) => {
          await leaf.pause(this.#stage.random() * 300);
          if (attempt === 1) throw new Error("conflict");
        },
        watch: ({ signal }) => new Promise<void>((resolve) => whenAborted(signal, resolve)),
      },
      { capabilities: { process: leaf.name } },
    );
  }

  act(leaf: Leaf): Promise<unknown> {
    const acts = [this.#debounce, this.#replace, this.#retryBesideSuccessor, this.#retryAtOnce, this.#cancelAtOnce];
    return pick(this.#stage.random, this.#pause, ...acts)(leaf);
  }

  readonly #pause = async (leaf: Leaf): Promise<void> => {
    await tasks(leaf.node).pause("job");
    await leaf.pause(this.#stage.random() * 800);
    await tasks(leaf.node).resume("job");
  };

  readonly #debounce = async (leaf: Leaf): Promise<void> => {
    for (let round = 0; round < 2; round += 1) {
      const edit = (this.#edits += 1);
      const debounce = { key: leaf.name, delayMs: 200 };
      await tasks(leaf.node).create({ type: "index", input: [leaf.name, edit], debounce });
      this.#confirmed.set(leaf.name, edit);
      await leaf.pause(this.#stage.random() * 500);
    }
  };

  readonly #replace = async (leaf: Leaf): Promise<void> => {
    await tasks(leaf.node).create({ type: "draft", replace: { key: "one" } });
  };

  /** A successor finds the task before it running, waiting for its retry, or dead. */
  readonly #retryBesideSuccessor = async (leaf: Leaf): Promise<void> => {
    const { random } = this.#stage;
    const board = tasks(leaf.node);
    const retry = { initialDelayMs: 600, maxAttempts: pick(random, 1, 2, 2) };
    const terms = this.#isDebouncing ? { debounce: { key: "doc", delayMs: 20 } } : { replace: { key: "doc" } };
    for (let round = 0; round < 2; round += 1) {
      this.#saves.add((await board.create({ type: "save", retry, ...terms })).id);
      await leaf.pause(random() * 500);
    }
    await board.redriveMany({ type: "save", state: pick(random, "dead", "cancelled") });
  };

  readonly #retryAtOnce = async (leaf: Leaf): Promise<void> => {
    const board = tasks(leaf.node);
    await using worker = await board.work({}, { id: `${leaf.name} probe`, types: ["probe"] });
    const { id } = await board.create({ type: "probe", retry: { initialDelayMs: 0 } });
    const first = await worker.claim(id);
    if (first === null) return;
    const [, second] = await Promise.all([first.fail("no"), worker.claim(id)]);
    if (second === null && !first.signal.aborted) this.#stage.breaks(`${id} has failed, and cannot be claimed at once`);
    await second?.complete();
  };

  /** The claim comes with the answer, which its revocation may overtake. Nothing else ends this handler. */
  readonly #cancelAtOnce = async ({ node, name }: Leaf): Promise<void> => {
    const id = `watch ${(this.#edits += 1)}`;
    const created = tasks(node).create({ type: "watch", id, prefers: { process: name } });
    await Promise.all([created, tasks(node).cancelMany({ type: "watch" })]);
  };

  /** A process may have died between its pause and its resume, or its creation and its cancellation. */
  async settle({ node }: Leaf): Promise<void> {
    await Promise.all([tasks(node).resume("job"), tasks(node).cancelMany({ type: "watch" })]);
  }

  async faults({ node }: Leaf): Promise<readonly string[]> {
    const lost = [...this.#confirmed].filter(([key, edit]) => (this.#indexed.get(key) ?? 0) < edit);
    const drafts = await tasks(node).list({ type: "draft", state: "waiting" });
    return [
      ...lost.map(([key, edit]) => `edit ${edit} of ${key} was accepted, and never ran`),
      ...(drafts.length > 1 ? [`${drafts.length} tasks with one replace key wait`] : []),
    ];
  }

  /** By the root's own record, only the newest task with a key is claimed (TK11). */
  claimsAfterSuccessors(trail: readonly TrailEntry[]): readonly string[] {
    let newest = "";
    return trail.flatMap(({ what, task = "" }) => {
      if (!this.#saves.has(task)) return [];
      if (what === "task.created") newest = task;
      return what === "task.claimed" && task !== newest ? [`${task} was claimed after its successor ${newest}`] : [];
    });
  }

  /** The last act of some runs: so many tasks end that all others are evicted, except the dead. */
  async flood({ node }: Leaf): Promise<void> {
    if (!this.#isFlooding) return;
    this.#isFlooding = false;
    const board = tasks(node);
    const { dead } = (await board.stats()).tasks;
    const id = (index: number): string => String(index).padEnd(150, "-");
    await Promise.all(Array.from({ length: ENDED_MAX }, (_, index) => board.create({ type: "spam", id: id(index) })));
    await board.cancelMany({ type: "spam" });
    const left = await board.list({ type: "spam", state: "waiting" });
    if (left.length > 0) this.#stage.breaks(`a bulk cancellation has left ${left.length} tasks`);
    const kept = (await board.stats()).tasks.dead;
    if (kept < dead) this.#stage.breaks(`${dead - kept} dead tasks were evicted by others`);
  }
}

/** By the root's own record, no job is claimed while its type is paused. Job workers have their node's path as id. */
export function claimsDuringPauses(trail: readonly TrailEntry[]): readonly string[] {
  let isPaused = false;
  return trail.flatMap(({ what, task, worker = "" }) => {
    if (what.startsWith("type.")) isPaused = what === "type.paused";
    return isPaused && what === "task.claimed" && /^shop\.l\d$/.test(worker) ? [`${task} was claimed in a pause`] : [];
  });
}
