/**
 * One seed: a parent whose children fail, time out or are cancelled, and undo their steps slowly or not at all, while the
 * orchestrators are killed. The times in the runs' records must show that the children were undone first.
 */
import assert from "node:assert/strict";
import { hasEnded } from "../../../machines/workflows/lifecycles.js";
import { memoryLog, type Node } from "../../../src/index.js";
import { hosting } from "../../../src/services.js";
import { type RunSummary, sequential, type StepDefinition, workflows, type Workflows } from "../../../src/workflows.js";
import { World } from "../../tree/node/kit.js";
import { pick } from "./dags.js";

const ROOT = "family";
const END_MS = 120_000;

const wait = (node: Node, ms: number): Promise<void> => new Promise((resolve) => node.clock.setTimeout(resolve, ms));
// A stack is written with the step, and its paths would make a seed differ from machine to machine.
const refusal = (): Error => Object.assign(new Error("as scripted"), { stack: undefined });

export class FamilyRun {
  readonly #world: World;
  readonly #root: Node;
  readonly #nodes = new Map<string, Node>();
  #isBankDown: boolean;

  constructor(seed: number) {
    const world = (this.#world = new World({ seed }));
    this.#root = world.node({ path: "shop", ...hosting(memoryLog({ clock: world.clock }), { leaseMs: 1_500 }) });
    this.#isBankDown = world.random() < 0.6;
  }

  /** @throws AssertionError */
  async run(): Promise<void> {
    const world = this.#world;
    await world.settle(this.#root.start());
    for (const name of ["a", "b"]) this.#boot(name);
    const flows = workflows(this.#root, { runsMax: 0, pollMs: 500 });
    await world.settle(flows.start(this.#plan(), { id: ROOT }));
    for (let count = 0; count < 4; count += 1) {
      await world.run(this.#pick([100, 400, 900]));
      const [name, node] = this.#pick([...this.#nodes]);
      const mode = this.#pick(["graceful", "immediate"] as const);
      if (world.random() < 0.2) void flows.cancel(ROOT, { mode }).catch(() => {});
      if (world.random() < 0.3) {
        world.processOf(node).kill();
        this.#boot(name);
      }
    }
    await world.settle(this.#finish(flows), END_MS);
  }

  #plan(): readonly StepDefinition[] {
    const last = this.#pick<StepDefinition>([{ id: "ok" }, { id: "bad" }, { id: "nap", sleep: 3_000 }]);
    const order = sequential({ id: "charge", type: "ok", undo: { type: "refund", retry: { maxAttempts: 1 } } }, last);
    const child = {
      id: "order",
      workflow: this.#pick([order, [{ id: "inner", workflow: order }]]),
      ...this.#pick([{}, { map: { over: [0, 1] } }]),
      ...this.#pick([{}, { timeoutMs: 1_500 }]),
      ...this.#pick([{}, { retry: { maxAttempts: 2, initialDelayMs: 0 } }]),
    };
    return sequential({ id: "open", type: "ok", undo: "ok" }, child, "bad");
  }

  #boot(name: string): void {
    const node = this.#world.node({ path: `shop.${name}` });
    this.#nodes.set(name, node);
    void node.start();
    const executors = {
      ok: () => wait(node, 10),
      bad: () => Promise.reject(refusal()),
      refund: () => wait(node, 700).then(() => (this.#isBankDown ? Promise.reject(refusal()) : null)),
    };
    workflows(node, { executors, pollMs: 500, runsMax: this.#pick([1, 9]), random: this.#world.random });
  }

  async #finish(flows: Workflows): Promise<void> {
    const isStopped = await judge(flows);
    this.#isBankDown = false;
    if (isStopped) await flows.retryUndo(ROOT);
    assert.equal(await judge(flows), false, "retryUndo has not reached every child");
    for (const node of this.#nodes.values()) this.#world.kill(node);
  }

  #pick<Item>(items: readonly Item[]): Item {
    return pick(this.#world.random, items);
  }
}

/** Waits for the parent's end, and returns whether its undo has stopped. */
async function judge(flows: Workflows): Promise<boolean> {
  const { undo, steps } = await flows.result(ROOT).catch(() => flows.get(ROOT));
  const descendants = (await flows.list()).filter(({ id }) => id !== ROOT);
  const undoing = descendants.filter((run) => run.undo !== undefined);
  assert.equal(
    undo === "failed",
    undoing.some((run) => run.undo === "failed"),
    `the parent says undo: ${undo}`,
  );
  for (const child of undoing) {
    assert.ok(hasEnded(child), `the parent has ended before ${child.id}`);
    const closedMs = steps["open[undo]"]?.startedMs ?? Infinity;
    assert.ok(Number(child.endedMs) <= closedMs, `the parent's undo began before the end of ${child.id}`);
    // A charge that was cut off leaves the undo uncertain, although every undo step has completed.
    const isUndone = child.undo === "completed" || child.undo === "uncertain";
    for (const next of descendants.filter((other) => isRetryOf(other, child)))
      assert.ok(isUndone && Number(child.endedMs) <= next.createdMs, `${next.id} began too early`);
  }
  if (undo === "failed") assert.equal(steps["open[undo]"]?.startedMs, undefined, "the parent's undo has gone on");
  return undo === "failed";
}

/** The ids of the children of one step differ only after the last dot. */
function isRetryOf(later: RunSummary, earlier: RunSummary): boolean {
  const stepOf = ({ id }: RunSummary): string => id.slice(0, id.lastIndexOf("."));
  return stepOf(later) === stepOf(earlier) && later.createdMs > earlier.createdMs;
}
