/**
 * One seed of the scheduling rules, in virtual time on the store. Commits are slow by random amounts, and each seed plays
 * one scene: work through deploys, a queue, withdrawn steps, waiting runs, or a step that crashes its process.
 */
import assert from "node:assert/strict";
import { HandlerError, memoryLog, type Node } from "../../../src/index.js";
import { hosting } from "../../../src/services.js";
import {
  type Executors,
  parallel,
  sequential,
  serveSteps,
  type StepContext,
  type StepDefinition,
  workflows,
  type Workflows,
  type WorkflowsOptions,
  workSteps,
} from "../../../src/workflows.js";
import { storeState } from "../../../src/workflows/state/store-state.js";
import { forever, logbook, World } from "../../tree/node/kit.js";
import { pick } from "./dags.js";

const POLL_MS = 200;
const TIMEOUT_MS = 500;
const COMMIT_MS = [0, 0, 5, 50, 700];
const LARGE = "x".repeat(70_000);

/** The input of a step of the type `work`. */
interface Script {
  readonly ms: number;
  readonly fails?: number;
  readonly isFinal?: boolean;
}

const wait = (node: Node, ms: number): Promise<void> => new Promise((resolve) => node.clock.setTimeout(resolve, ms));
const work = (id: string, input: Script, more: Partial<StepDefinition> = {}): StepDefinition => ({
  id,
  type: "work",
  input,
  ...more,
});

export class SchedulingRun {
  readonly #world: World;
  readonly #root: Node;
  readonly #api: Workflows;
  readonly #log = logbook();
  /** Each start of an executor, as `run step attempt`. */
  readonly #begun: string[] = [];
  readonly #broken: string[] = [];
  readonly #scene: () => Promise<void>;
  #boots = 0;

  constructor(seed: number) {
    const world = (this.#world = new World({ seed }));
    this.#root = world.node({ path: "shop", ...hosting(memoryLog({ clock: world.clock }), { leaseMs: 1_500 }) });
    this.#api = workflows(this.#root, { runsMax: 0, pollMs: POLL_MS });
    const scenes = [
      () => this.#deploys(),
      () => this.#queue(),
      () => this.#withdrawal(),
      () => this.#waiting(),
      () => this.#poison(),
    ];
    this.#scene = scenes[seed % scenes.length] as () => Promise<void>;
  }

  /** @throws AssertionError */
  async run(): Promise<void> {
    await this.#world.settle(this.#root.start().then(this.#scene), 600_000);
    assert.deepEqual(this.#broken, []);
  }

  /** Queues and slow commits time nothing out, orderly stops repeat nothing, and a name follows the running releases. */
  async #deploys(): Promise<void> {
    await this.#agent();
    const live = [await this.#release(1)];
    await this.#boot({ executors: {} });
    const expected: string[] = [];
    const ids = Array.from({ length: 6 }, (_, index) => `r${index}`);
    for (const id of ids) {
      const steps = Array.from({ length: 3 }, (_, index) => this.#randomStep(`s${index}`));
      for (const { id: step, input } of steps)
        for (let attempt = 1; attempt <= ((input as Script).fails ?? 0) + 1; attempt += 1)
          expected.push(`${id} ${step} ${attempt}`);
      await this.#api.start(this.#pick([sequential, parallel])(...steps), {
        id,
        variables: { text: this.#pick(["", "", LARGE]) },
      });
      await wait(this.#root, this.#pick([0, 100, 600]));
      if (this.#world.random() < 0.5) live.push(await this.#release(this.#pick([1, 2])));
      if (live.length > 1 && this.#world.random() < 0.7) await live.shift()?.node.stop();
      const { definition } = await this.#api.get(await this.#api.create("order"));
      assert.equal(definition.version, Math.max(...live.map(({ version }) => version)), "the deployed version");
    }
    for (const id of ids) {
      await this.#api.result(id);
      assert.doesNotMatch(JSON.stringify(await this.#api.history(id)), /no executor of the type/);
    }
    await wait(this.#root, 1_000);
    assert.deepEqual(this.#begun.toSorted(), expected.toSorted(), "each attempt starts once");
    const logged = this.#log.lines.filter(({ event }) => event === "step.failed");
    assert.equal(logged.length, expected.length - 3 * ids.length, "each failed attempt is logged once");
  }

  /** Runs start in order of creation, retries respect `runsMax` and their hints, and retention keeps up. */
  async #queue(): Promise<void> {
    const ids = Array.from({ length: 10 }, (_, index) => `${Math.floor(this.#world.random() * 1_000)}-${index}`);
    for (const id of ids) {
      const script = { ms: 100, fails: this.#pick([0, 1]), isFinal: this.#world.random() < 0.2 };
      await this.#api.start([work("s", script, { retry: { initialDelayMs: 1e9 } })], { id });
      await wait(this.#root, 3);
    }
    await this.#boot({ runsMax: 1, retention: { endedMax: 2 } });
    while ((await this.#api.list({ status: "running" })).length > 0) await wait(this.#root, 1_000);
    assert.deepEqual(
      this.#begun.filter((name) => name.endsWith(" 1")),
      ids.map((id) => `${id} s 1`),
    );
    await wait(this.#root, 3_000);
    assert.equal((await this.#api.list()).length, 2, "the runs that retention keeps");
  }

  /** No step leaves a worker's queue once the owner has had time to see a pause or a cancellation. */
  async #withdrawal(): Promise<void> {
    await this.#agent();
    await this.#boot();
    const over = Array.from({ length: 8 }, (): Script => ({ ms: 400 }));
    const id = await this.#api.start([{ id: "s", type: "work", needs: [], map: { over } }]);
    while (this.#begun.length === 0) await wait(this.#root, 10);
    const verb = this.#pick(["pause", "cancel"] as const);
    await this.#api[verb](id);
    // The owner may first have to finish a commit.
    await wait(this.#root, POLL_MS + Math.max(...COMMIT_MS) + 100);
    const begun = this.#begun.length;
    await wait(this.#root, 5_000);
    assert.equal(this.#begun.length, begun, `steps started after a ${verb}`);
    if (verb === "cancel") return;
    await this.#api.resume(id);
    await this.#api.result(id);
    assert.equal(this.#begun.length, over.length);
  }

  /** Waiting runs have no owner, no wake-up is lost, and a child that ended in time counts. */
  async #waiting(): Promise<void> {
    const { node } = await this.#boot();
    const over = Array.from({ length: 4 }, () => ({ ms: this.#pick([0, 900, 1_000, 1_100, 1_300, 2_000]) }));
    const inner = [{ id: "nap", sleep: { $from: ["variable", "ms"] } as const }];
    const approval = [{ id: "approve", signal: "approval" }];
    const id = await this.#api.start(
      sequential(
        { id: "naps", workflow: inner, map: { over } },
        { id: "review", workflow: approval, timeoutMs: 60_000 },
      ),
    );
    const stranded = await this.#api.start([{ id: "rare" }]);
    await wait(this.#root, 20_000);
    for (const run of await this.#api.list()) assert.equal(run.owner, null, `the owner of ${run.id}`);
    await node.stop();
    const [child] = await this.#api.list({ waitsFor: "signal:approval" });
    await this.#api.signal(child?.id ?? "", "approval");
    await wait(this.#root, this.#pick([0, 70_000]));
    await this.#boot({ executors: { rare: () => 1 } });
    await Promise.all([this.#api.result(id), this.#api.result(stranded)]);
  }

  /** Only the step that crashes its process fails. */
  async #poison(): Promise<void> {
    const steps = [work("a", { ms: 3_000 }), { id: "crash" }, work("b", { ms: 3_000 })];
    const ids = [];
    for (const each of this.#pick([[steps], steps.map((step) => [step])])) ids.push(await this.#api.start(each));
    const interruptionsMax = this.#pick([1, 2, 6]);
    const restart = async (): Promise<void> => {
      const crash = async (): Promise<never> => {
        const { node } = await booted;
        await wait(node, 1_500);
        this.#world.kill(node);
        void restart();
        return forever();
      };
      const booted = this.#boot({ interruptionsMax }, { crash });
      await booted;
    };
    await restart();
    await Promise.allSettled(ids.map((id) => this.#api.result(id)));
    const runs = await Promise.all(ids.map((id) => this.#api.get(id)));
    assert.deepEqual(
      runs.flatMap(({ failed }) => failed),
      ["crash"],
    );
  }

  #randomStep(id: string): StepDefinition {
    const place = this.#pick([{}, {}, { needs: [] }, { node: "shop.agent" }]);
    return work(
      id,
      { ms: this.#pick([0, 150, 300]), fails: this.#pick([0, 0, 1]) },
      { ...place, timeoutMs: TIMEOUT_MS, retry: {} },
    );
  }

  async #release(number: number): Promise<{ node: Node; version: number }> {
    const { node, flows } = await this.#boot({ runsMax: this.#pick([1, 2, 9]) });
    return { node, version: (await flows.define({ name: "order", steps: [{ id: `release${number}` }] })).version };
  }

  async #agent(): Promise<void> {
    const [agent, worker] = [
      this.#world.node({ path: "shop.agent", concurrency: 1 }),
      this.#world.node({ path: "shop.worker" }),
    ];
    await Promise.all([agent.start(), worker.start()]);
    serveSteps(agent, { work: (context: StepContext<Script>) => this.#act(agent, context) });
    await workSteps(worker, { work: (context: StepContext<Script>) => this.#act(worker, context) });
  }

  async #boot(options: WorkflowsOptions = {}, more: Executors = {}): Promise<{ node: Node; flows: Workflows }> {
    const node = this.#world.node({ path: `shop.o${++this.#boots}`, logger: this.#log.logger });
    await node.start();
    const state = storeState(node);
    const commit = state.commit.bind(state);
    state.commit = (next) => wait(node, this.#pick(COMMIT_MS)).then(() => commit(next));
    const atWork: string[] = [];
    const counted = async (context: StepContext<Script>): Promise<void> => {
      atWork.push(context.runId);
      if (new Set(atWork).size > (options.runsMax ?? Infinity)) this.#broken.push(`${node.path} has exceeded runsMax`);
      await this.#act(node, context).finally(() => atWork.splice(atWork.indexOf(context.runId), 1));
    };
    const onError = (error: unknown): unknown => this.#broken.push(String(error));
    const executors = { work: counted, ...more };
    return {
      node,
      flows: workflows(node, { state, pollMs: POLL_MS, random: this.#world.random, onError, executors, ...options }),
    };
  }

  async #act(node: Node, { runId, stepId, attempt, input, variables }: StepContext<Script>): Promise<void> {
    this.#begun.push(`${runId} ${stepId} ${attempt}`);
    if (/^r\d$/.test(runId) && typeof variables["text"] !== "string") this.#broken.push(`${stepId} has no variables`);
    if (input.isFinal === true && attempt > 1) this.#broken.push(`${runId} has repeated a final error`);
    await wait(node, input.ms);
    if (attempt > (input.fails ?? 0)) return;
    const error =
      input.isFinal === true ? new HandlerError("DECLINED", { retryable: false }) : new Error("as scripted");
    // The paths in a stack would make a seed differ from machine to machine.
    throw Object.assign(error, { stack: undefined, retryAfterMs: 300 });
  }

  #pick<Item>(items: readonly Item[]): Item {
    return pick(this.#world.random, items);
  }
}
