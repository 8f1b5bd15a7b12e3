/**
 * One seed: three orchestrators and an agent run random DAGs on the store of a real tree, in virtual time. Processes are killed, stopped and
 * stalled; commits fail, lose their answers and arrive late; operators do anything at any time, from any process.
 */
import assert from "node:assert/strict";
import { hasEnded } from "../../../machines/workflows/lifecycles.js";
import { memoryLog, type Node } from "../../../src/index.js";
import { codeOf, textOf } from "../../../src/base/mishaps.js";
import { hosting, stores } from "../../../src/services.js";
import {
  serveSteps,
  type StateManager,
  type StepContext,
  type StepDefinition,
  workflows,
  type Workflows,
  workSteps,
} from "../../../src/workflows.js";
import { storeState } from "../../../src/workflows/state/store-state.js";
import { World } from "../../tree/node/kit.js";
import { runSaga } from "../features/saga-simulation.js";
import { runCore } from "./core-run.js";
import { expectedEnds, pick, randomSteps, type Script } from "./dags.js";
import { FamilyRun } from "./family-run.js";
import { judge } from "./judge.js";
import { PaymentRun } from "./payment-run.js";
import { SchedulingRun } from "./scheduling-run.js";

const ORCHESTRATORS = ["o0", "o1", "o2"];
const CORE_RUNS = 5;
const CALM_MS = 300_000;

/** Runs that are only paused and signalled have one right end; anything is done to the others. */
const LARGE = { runs: ["tame0", "tame1", "wild0", "wild1"], acts: 50, hasScene: true };
const SMALL = { runs: ["tame0", "wild0"], acts: 20, hasScene: false };

/** The first 300 seeds, in which known bugs are hunted, and each 13th are large. A small one costs a quarter. */
const sizeOf = (seed: number) => (seed <= 300 || seed % 13 === 0 ? LARGE : SMALL);

const ignore = (): void => {};
const wait = (node: Node, ms: number): Promise<void> => new Promise((resolve) => node.clock.setTimeout(resolve, ms));

export class WorkflowsRun {
  readonly journal: string[] = [];
  readonly #seed: number;
  readonly #world: World;
  readonly #root: Node;
  readonly #nodes = new Map<string, Node>();
  readonly #plans: ReadonlyMap<string, readonly StepDefinition[]>;
  readonly #begun: string[] = [];
  readonly #commands = new Map<string, "done" | "refused" | "unknown">();
  readonly #complaints: string[] = [];
  #isCalm = false;
  #replaced = 0;

  constructor(seed: number) {
    this.#seed = seed;
    const world = (this.#world = new World({ seed }));
    this.#root = world.node({
      path: "shop",
      ...hosting(memoryLog({ clock: world.clock }), { leaseMs: 1_500, tasks: { interruptionsMax: 100 } }),
    });
    this.#plans = new Map(sizeOf(seed).runs.map((id) => [id, randomSteps(world.random)]));
  }

  async run() {
    const world = this.#world;
    const { acts, hasScene } = sizeOf(this.#seed);
    await world.settle(this.#root.start());
    for (const name of [...ORCHESTRATORS, "agent"]) this.#boot(name);
    for (let count = 0; count < acts; count += 1) {
      await world.run(this.#pick([0, 1, 10, 100, 400]));
      if (world.random() < 0.15) this.#harm();
      else this.#operate();
    }
    this.#isCalm = true;
    const calmMs = world.nowMs;
    const broken = await world.settle(this.#finish(), 2 * CALM_MS).then(() => this.#complaints[0] ?? null, textOf);
    return {
      broken: broken ?? (hasScene ? await this.#scenes().then(() => null, textOf) : null),
      steps: world.clock.steps,
      calls: this.#begun.length,
      handovers: this.#replaced,
      recoveryMs: world.nowMs - calmMs,
    };
  }

  async #scenes(): Promise<void> {
    await new SchedulingRun(this.#seed).run();
    await new FamilyRun(this.#seed).run();
    await new PaymentRun(this.#seed).run();
  }

  #boot(name: string): void {
    const node = this.#world.node({ path: `shop.${name}` });
    this.#nodes.set(name, node);
    const started = node.start();
    if (name === "agent") {
      const work = (context: StepContext<Script>) => act(node, context);
      serveSteps(node, { work });
      const enlist = (): Promise<unknown> =>
        workSteps(node, { work }, { slots: 4 }).catch((error: unknown) => codeOf(error) === "LEASE_LOST" && enlist());
      return void started.then(enlist);
    }
    const work = (context: StepContext<Script>) => {
      this.#begun.push(nameOf(context));
      context.write({ type: "put", key: `effect/${nameOf(context)}`, value: nameOf(context) });
      return act(node, context);
    };
    const onError = (error: unknown) => textOf(error).includes("injected") || this.#complaints.push(textOf(error));
    const options = {
      pollMs: 500,
      drainMs: 100,
      runsMax: this.#pick([1, 9]),
      interruptionsMax: 100,
      random: this.#world.random,
      onError,
    };
    workflows(node, {
      state: this.#faulty(node),
      executors: name === "o0" ? { work, rare: work } : { work },
      ...options,
    });
  }

  #faulty(node: Node): StateManager {
    const state = storeState(node);
    const commit = state.commit.bind(state);
    state.commit = async (next) => {
      if (this.#isCalm) return commit(next);
      const fault = this.#world.random() < 0.15 ? this.#pick(["lost", "unanswered", "late"]) : null;
      await wait(node, this.#pick([0, 2, 30]));
      if (fault === null) return commit(next);
      if (fault === "unanswered") await commit(next);
      if (fault === "late")
        void wait(node, this.#pick([15, 40, 900]))
          .then(() => commit(next))
          .catch(ignore);
      throw new Error(`injected: ${fault}`);
    };
    return state;
  }

  #harm(): void {
    const [name, node] = this.#pick([...this.#nodes]);
    const [process, harm] = [this.#world.processOf(node), this.#pick(["kill", "stop", "stall"])];
    this.#note(`${harm} ${name}`);
    if (harm === "stall") {
      process.stop();
      return void this.#world.clock.setTimeout(() => process.isKilled || process.continue(), this.#pick([300, 3_000]));
    }
    if (harm === "kill") process.kill();
    else void node.stop();
    this.#replaced += 1;
    this.#boot(name);
  }

  #operate(): void {
    const flows = workflows(this.#nodes.get(this.#pick(ORCHESTRATORS)) as Node);
    const [id, steps] = this.#pick([...this.#plans]);
    if (this.#world.random() < 0.1 || this.#commands.size < 10) void this.#start(flows, id).catch(ignore);
    const chosen = this.#pick(steps);
    const step = chosen.map === undefined ? chosen.id : this.#pick([chosen.id, `${chosen.id}[1]`]);
    const reason = `command ${this.#commands.size}`;
    const scope = this.#pick([{ reason }, { reason, step }, { reason, branch: step }]);
    const mode = this.#pick(["graceful", "immediate"] as const);
    const tame = {
      pause: () => flows.pause(id, scope),
      resume: () => flows.resume(id, scope),
      go: () => flows.resume(id, { reason }),
      signal: () =>
        flows.signal(id, step, 1, { reason, writes: [{ type: "put", key: `signal/${reason}`, value: reason }] }),
    };
    const wild = {
      cancel: () => flows.cancel(id, { reason, mode, ...(this.#world.random() < 0.8 && { branch: step }) }),
      update: () =>
        flows.updateStep(id, step, { reason, status: this.#pick(["completed", "failed", "skipped"] as const) }),
      rerun: () => flows.rerun(id, { reason, from: step, downstream: mode === "graceful" }),
      redefine: () =>
        flows.rerun(id, { reason, workflow: this.#pick([steps, steps.slice(0, 2), randomSteps(this.#world.random)]) }),
      rollback: () => flows.rollback(id, this.#pick([1, 2, 4, 7, 12]), { reason }),
    };
    const [verb, command] = this.#pick(
      Object.entries<() => Promise<unknown>>(id.startsWith("wild") ? { ...tame, ...wild } : tame),
    );
    this.#note(`${reason}: ${verb} ${id} ${step}`);
    this.#commands.set(reason, "unknown");
    command().then(
      () => this.#commands.set(reason, "done"),
      (error: unknown) => codeOf(error).startsWith("WORKFLOW_") && this.#commands.set(reason, "refused"),
    );
  }

  #start(flows: Workflows, id: string): Promise<string> {
    return flows.start(this.#plans.get(id) ?? [], { id, maxParallel: this.#pick([1, 3, 10]) });
  }

  async #finish(): Promise<void> {
    for (let count = 0; count < CORE_RUNS; count += 1) runCore(this.#seed * CORE_RUNS + count);
    runSaga(this.#seed);
    const flows = workflows(this.#root, { runsMax: 0, pollMs: CALM_MS });
    for (const id of this.#plans.keys()) await this.#start(flows, id);
    await this.#untilAllEnded(flows);
    // Commands of stalled processes may still come.
    for (const node of this.#nodes.values()) this.#world.kill(node);
    await wait(this.#root, 1);
    const runs = await flows.list({ limit: 1_000 });
    const histories = new Map(
      await Promise.all(runs.map(async ({ id }) => [id, await flows.history(id, { limit: 1e6 })] as const)),
    );
    const { entries } = await stores(this.#root).list("effect/");
    const effects = entries.flatMap(({ value, version }) => Array<string>(version).fill(value as string));
    judge(histories, { begun: this.#begun, effects, commands: this.#commands });
    for (const { value } of (await stores(this.#root).list("signal/")).entries) {
      assert.notEqual(this.#commands.get(value as string), "refused", `${String(value)} was refused, and has written`);
    }
    for (const id of this.#plans.keys()) {
      const steps = Object.values((await flows.get(id)).steps);
      const ends = Object.fromEntries(steps.map((step) => [step.id, step.status]));
      if (id.startsWith("tame")) assert.deepEqual(ends, expectedEnds(this.#plans.get(id) ?? []));
    }
  }

  /** Takes back pauses and gives signals; all else has to come by itself. */
  async #untilAllEnded(flows: Workflows): Promise<void> {
    for (const untilMs = this.#world.nowMs + CALM_MS; ; await wait(this.#root, 2_000)) {
      const open = (await flows.list({ limit: 1_000 })).filter((run) => !hasEnded(run) || run.owner !== null);
      if (open.length === 0) return;
      for (const { id, status } of open) {
        if (this.#world.nowMs > untilMs) assert.fail(`it does not end: ${JSON.stringify(await flows.explain(id))}`);
        if (status === "paused") await flows.resume(id).catch(ignore);
        for (const step of Object.values((await flows.get(id)).steps)) {
          if (step.isPaused && !hasEnded(step)) await flows.resume(id, { step: step.id }).catch(ignore);
          if (step.status === "waiting") await flows.signal(id, step.id).catch(ignore);
        }
      }
    }
  }

  #pick<Item>(items: readonly Item[]): Item {
    return pick(this.#world.random, items);
  }

  #note(text: string): void {
    this.journal.push(`${this.#world.nowMs} ms: ${text}`);
  }
}

function nameOf({ runId, stepId, token }: StepContext): string {
  return `${runId} ${stepId} ${token}`;
}

async function act(node: Node, context: StepContext<Script>): Promise<string> {
  const { input, attempt, skip, progress } = context;
  progress(attempt);
  await wait(node, input.ms);
  // A stack is written with the step, and its paths would make a seed differ from machine to machine.
  if (attempt <= input.fails) throw Object.assign(new Error("as scripted"), { stack: undefined });
  if (attempt > input.fails + 1) throw new Error("an attempt was counted that did not fail");
  return input.skips ? skip() : nameOf(context);
}
