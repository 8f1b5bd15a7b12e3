/** Runs a `sites` program: the load under its setbacks, a check of the recovered tree, and then the site's real end. */
import { applyConditions } from "../apply-conditions.js";
import type { Deployment } from "../deployment.js";
import { offer } from "../load.js";
import { Effects, type Measure, type Measures, wrongResults } from "../measures.js";
import { type Activity, SiteProcess } from "./site-process.js";
import { type Replacement, SITE, type SitesProgram } from "./sites.js";

/** How long a document or a call may take in a tree without setbacks. */
const DELIVERY_MS = 2_000;
/** Beyond `silenceMs`: the time in which a watcher must report an end. */
const NOTICE_MS = 8_000;

export function runSites(deployment: Deployment, program: SitesProgram): Promise<Measures> {
  return new SiteRun(deployment, program).run();
}

class SiteRun {
  readonly #deployment: Deployment;
  readonly #program: SitesProgram;
  readonly #watchedPaths: readonly string[];
  readonly #effects = new Effects();
  readonly #first: SiteProcess;
  /** The first process, or its successor. */
  #latest: SiteProcess;
  /** What the first process had done when its successor was ready. */
  #untilReplaced: Activity | null = null;
  /** What the first process had done when it returned. */
  #untilReturn: Activity | null = null;
  #rejections = 0;
  #falseEnds = 0;

  constructor(deployment: Deployment, program: SitesProgram) {
    this.#deployment = deployment;
    this.#program = program;
    this.#watchedPaths = [SITE, ...program.workers.map(({ path }) => path)];
    deployment.add("root", { node: () => ({ path: "shop", ...program.treeOptions }) });
    deployment.add("web", { node: () => ({ path: "shop.web", ...program.treeOptions }) });
    this.#first = new SiteProcess("site", deployment, program, this.#effects);
    this.#latest = this.#first;
  }

  async run(): Promise<Measures> {
    const deployment = this.#deployment;
    const { load, timeoutMs, silenceMs, replacement, conditions } = this.#program;
    await deployment.start();
    for (const path of this.#watchedPaths) this.#watchForFalseEnd(path);
    await deployment.world.run(DELIVERY_MS);

    if (replacement !== null) this.#planReplacement(replacement);
    const applied = applyConditions(deployment, conditions);
    const calls = offer(deployment, load, (number) => this.#call(number));
    const answers = await deployment.settle(calls, load.forMs + timeoutMs);
    await applied.recover();
    // This outlasts every backoff too.
    await deployment.world.run(silenceMs);
    return {
      answers: { kind: "answers", count: answers.length, of: load.count },
      "rejected calls": { kind: "damage", count: this.#rejections, of: load.count },
      "repeated handlers": { kind: "repeated effects", count: this.#effects.repeated, of: load.count },
      "false ends": wrongResults(this.#falseEnds, this.#watchedPaths.length),
      ...this.#measureReplacedProcess(),
      ...(await this.#measureRecovery()),
      ...(await this.#measureRealEnds()),
    };
  }

  #planReplacement({ atMs, returnAtMs }: Replacement): void {
    const { clock } = this.#deployment.world;
    clock.setTimeout(() => this.#replace(), atMs);
    clock.setTimeout(() => (this.#untilReturn = { ...this.#first.activity }), returnAtMs);
  }

  #replace(): void {
    this.#deployment.retire(this.#first.name);
    this.#latest = new SiteProcess("successor", this.#deployment, this.#program, this.#effects);
    void this.#latest.ready.then(() => (this.#untilReplaced = { ...this.#first.activity }));
  }

  /** A call counts as rejected if it fails in the first half of its time. */
  async #call(number: number): Promise<void> {
    const { world } = this.#deployment;
    const { caller, workers, timeoutMs } = this.#program;
    const node = world.node(caller === "site" ? this.#latest.name : caller);
    const path = workers[number % workers.length]?.path ?? SITE;
    const calledAtMs = world.clock.now();
    try {
      await node.call(path, "work", number, { timeoutMs });
    } catch (error) {
      if (world.clock.now() - calledAtMs < timeoutMs / 2) this.#rejections++;
      throw error;
    }
  }

  /** Every build reports the end of a node that is frozen or cut off for `silenceMs`, so the count need not be 0. */
  #watchForFalseEnd(path: string): void {
    const isRunning = this.#first.lifeOf(path);
    void this.#watch(path).then(() => (this.#falseEnds += Number(isRunning())));
  }

  #watch(path: string): Promise<unknown> {
    return this.#deployment.world.node("web").watch(path, { silenceMs: this.#program.silenceMs }).ended;
  }

  /** Counts the times before and after the return apart, because a build may only put off what another does at once. */
  #measureReplacedProcess(): Measures {
    if (this.#program.replacement === null) return {};
    const total = this.#first.activity;
    const measures: Record<string, Measure> = {};
    for (const name of ["documents", "handlers"] as const) {
      const untilReplaced = (this.#untilReplaced ?? total)[name];
      const untilReturn = Math.max(untilReplaced, (this.#untilReturn ?? total)[name]);
      const of = total[name];
      measures[`${name} in the replaced process`] = { kind: "damage", count: untilReturn - untilReplaced, of };
      measures[`${name} after its return`] = { kind: "damage", count: of - untilReturn, of };
    }
    return measures;
  }

  async #measureRecovery(): Promise<Measures> {
    const { world } = this.#deployment;
    const { workers } = this.#program;
    this.#latest.stopSteering();
    await world.run(DELIVERY_MS);
    const upToDate = workers.filter((worker) => this.#latest.hasLatestDocument(worker));
    const calls = workers.map(({ path }) => world.node("web").call(path, "adjust", null));
    const answers = await this.#deployment.settle(calls, DELIVERY_MS);
    return {
      "workers with the latest document": { kind: "kept data", count: upToDate.length, of: workers.length },
      "workers that answer afterwards": { kind: "answers", count: answers.length, of: workers.length },
    };
  }

  async #measureRealEnds(): Promise<Measures> {
    const { world } = this.#deployment;
    const watches = this.#watchedPaths.map((path) => this.#watch(path));
    await world.run(DELIVERY_MS);
    world.kill(this.#latest.name);
    const ends = await this.#deployment.settle(watches, this.#program.silenceMs + NOTICE_MS);
    return { "reported real ends": { kind: "completed work", count: ends.length, of: watches.length } };
  }
}
