/** Generated handlers whose checkpoints run side by side, in simulated processes that stop and are cut off. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { sleep } from "../../src/base/async/sleep.js";
import type { Clock } from "../../src/base/time/clock.js";
import { snooze, type TaskContext, tasks } from "../../src/services.js";
import { Cluster } from "../actors/cluster/kit.js";
import { sized } from "../support/sample.js";

type Trouble = "error" | "snooze";

type Plan =
  /** A checkpoint. Its first runs end in the troubles, and its value passes `hops` promises on its way. */
  | { readonly kind: "call"; readonly ms: number; readonly hops: number; readonly troubles: readonly Trouble[] }
  /** Code that is no checkpoint, and fails or snoozes once. */
  | { readonly kind: "plain"; readonly ms: number; readonly trouble: Trouble }
  | { readonly kind: "sequence" | "all" | "allSettled" | "race" | "pool" | "nested"; readonly parts: readonly Plan[] };

interface Fault {
  readonly kind: keyof typeof OUTAGE_MS | "stop";
  readonly afterMs: number;
}

interface Place {
  readonly name: string;
  readonly clock: Clock;
  readonly task: TaskContext;
  /** Aborted by the `finally` of the handler, or of an enclosing checkpoint. */
  readonly cleanUps: readonly AbortSignal[];
}

/** The long outage outlasts the worker's lease. */
const OUTAGE_MS = { shortOutage: 300, longOutage: 30_000 };

const PLAIN_ERROR = new Error("the lookup has failed");

const RUNS = sized({ sample: { numRuns: 20 }, whole: {} });

function plans(hasPlainFailures: boolean): fc.Arbitrary<Plan> {
  const ms = fc.constantFrom(0, 1, 2, 30, 100, 400);
  const call = (maxLength: number): fc.Arbitrary<Plan> => {
    const troubles = fc.array(fc.constantFrom("error", "snooze"), { maxLength });
    return fc.record({ kind: fc.constant("call"), ms, hops: fc.nat(20), troubles });
  };
  const some = (part: fc.Arbitrary<Plan>): fc.Arbitrary<Plan[]> => fc.array(part, { minLength: 2, maxLength: 3 });
  const race = fc.record({ kind: fc.constant("race"), parts: some(call(0)) });
  const trouble = fc.constantFrom<Trouble>("error", "snooze");
  const plain = hasPlainFailures ? fc.record({ kind: fc.constant("plain"), ms, trouble }) : call(0);
  const leaf = fc.oneof(call(0), call(2), race, plain);
  const kind = fc.constantFrom("sequence", "all", "pool", "nested");
  // A handler that goes on after a failure has to clean up for itself, so `allSettled` has only leaves.
  const settled = fc.record({ kind: fc.constant("allSettled"), parts: some(leaf) });
  const group = (depth: number): fc.Arbitrary<Plan> =>
    fc.record({ kind, parts: some(depth === 0 ? leaf : fc.oneof(leaf, settled, group(depth - 1))) });
  return group(2);
}

function faults(...kinds: readonly Fault["kind"][]): fc.Arbitrary<Fault[]> {
  return fc.array(fc.record({ kind: fc.constantFrom(...kinds), afterMs: fc.nat(600) }), { maxLength: 3 });
}

class GeneratedHandler {
  readonly partial: string[] = [];
  readonly changed: string[] = [];
  readonly repeated: string[] = [];
  readonly otherWinners: string[] = [];
  readonly #firsts = new Map<string, unknown>();
  readonly #runs = new Map<string, number>();

  /** The handler snoozes once at its end, so that every value is replayed. */
  async handle(plan: Plan, task: TaskContext, clock: Clock): Promise<void> {
    await this.#withCleanUp([plan], { name: "", task, clock, cleanUps: [] });
    if (this.#countRun("end") === 0) throw snooze(10);
  }

  async #withCleanUp(parts: readonly Plan[], place: Place): Promise<void> {
    const cleanUp = new AbortController();
    try {
      await this.#run({ kind: "all", parts }, { ...place, cleanUps: [...place.cleanUps, cleanUp.signal] });
    } catch (error) {
      cleanUp.abort(error);
      throw error;
    } finally {
      cleanUp.abort();
    }
  }

  async #run(plan: Plan, place: Place): Promise<unknown> {
    if (plan.kind === "call") return await this.#call(plan, place);
    if (plan.kind === "plain") return await this.#plain(plan, place);
    const steps = plan.parts.map((part, index) => () => this.#run(part, { ...place, name: `${place.name}/${index}` }));
    const startAll = (): Promise<unknown>[] => steps.map((step) => step());
    const lane = async (): Promise<void> => {
      for (let step = steps.shift(); step !== undefined; step = steps.shift()) await step();
    };
    if (plan.kind === "sequence") return await lane();
    if (plan.kind === "pool") return await Promise.all([lane(), lane()]);
    if (plan.kind === "nested")
      return await place.task.checkpoint(place.name, () => this.#withCleanUp(plan.parts, place));
    const started = startAll();
    if (plan.kind === "allSettled") {
      const isRejected = (await Promise.allSettled(started)).some(({ status }) => status === "rejected");
      if (!isRejected) return null;
      return await place.task.checkpoint(`${place.name} failed`, () => Promise.all(started));
    }
    if (plan.kind === "race" && this.#differs(place.name, await Promise.race(started)))
      this.otherWinners.push(place.name);
    return await Promise.all(started);
  }

  async #call({ ms, hops, troubles }: Extract<Plan, { kind: "call" }>, place: Place): Promise<string> {
    const { name, task } = place;
    const value = await task.checkpoint(name, () => this.#work(ms, troubles, place));
    if (value === "partial") this.partial.push(name);
    if (this.#differs(name, value)) this.changed.push(name);
    for (let hop = 0; hop < hops; hop += 1) await Promise.resolve();
    return name;
  }

  async #plain({ ms, trouble }: Extract<Plan, { kind: "plain" }>, place: Place): Promise<string> {
    return await this.#work(ms, [trouble], place, PLAIN_ERROR);
  }

  /**
   * Ends quietly after an abort, as streaming clients do. Only after a plain error of the handler does it throw, as the
   * guide demands, because that attempt waits for its running checkpoints.
   */
  async #work(ms: number, troubles: readonly Trouble[], place: Place, error = new Error("busy")): Promise<string> {
    const { name, clock, task, cleanUps } = place;
    const run = this.#countRun(name);
    if (run > troubles.length) this.repeated.push(name);
    if (ms > 0) await sleep(clock, ms);
    if (run < troubles.length) throw troubles[run] === "snooze" ? snooze(10) : error;
    if (cleanUps[0]?.reason === PLAIN_ERROR) throw new Error("aborted");
    return [task.signal, ...cleanUps].some(({ aborted }) => aborted) ? "partial" : `run ${run}`;
  }

  #countRun(name: string): number {
    const earlier = this.#runs.get(name) ?? 0;
    this.#runs.set(name, earlier + 1);
    return earlier;
  }

  #differs(name: string, value: unknown): boolean {
    if (!this.#firsts.has(name)) this.#firsts.set(name, value);
    return this.#firsts.get(name) !== value;
  }
}

async function complete(plan: Plan, schedule: readonly Fault[]): Promise<GeneratedHandler> {
  const cluster = new Cluster();
  const { world } = cluster;
  const handler = new GeneratedHandler();
  let workers = 0;
  const startWorker = async (): Promise<void> => {
    workers += 1;
    const node = cluster.node(`w${workers}`);
    const job = (task: TaskContext) => handler.handle(plan, task, node.clock);
    await cluster.settle(tasks(node).work({ job }, { finishOnStop: true }));
  };
  await startWorker();
  const retry = { maxAttempts: 100, initialDelayMs: 10, maxDelayMs: 10 };
  const { result } = await cluster.settle(tasks(cluster.root).create({ type: "job", retry }));
  for (const { kind, afterMs } of schedule) {
    await world.run(afterMs);
    if (kind === "stop") {
      await cluster.settle(world.node(`w${workers}`).stop());
      await startWorker();
    } else {
      const release = world.network.hold(`w${workers}`);
      await world.run(OUTAGE_MS[kind]);
      release();
    }
  }
  await cluster.settle(result, 50_000);
  return handler;
}

it("work runs once beside checkpoints that fail, and through stops", async () => {
  await fc.assert(
    fc.asyncProperty(plans(false), faults("stop", "shortOutage"), async (plan, schedule) => {
      expect(await complete(plan, schedule)).toMatchObject({ repeated: [], partial: [], changed: [] });
    }),
    RUNS,
  );
});

it("a value is never partial and never changes, and a race keeps its winner", async () => {
  await fc.assert(
    fc.asyncProperty(plans(true), faults("stop", "shortOutage", "longOutage"), async (plan, schedule) => {
      expect(await complete(plan, schedule)).toMatchObject({ partial: [], changed: [], otherWinners: [] });
    }),
    RUNS,
  );
});
