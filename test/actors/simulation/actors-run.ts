/** One seed: it plays a scenario, and then all pending work must finish unprompted and the hosts must rest. */
import type { SeedReport } from "../../simulation/seed-worker.js";
import type { Journal } from "./journal.js";
import { scenarioOf } from "./scenarios/index.js";
import { CALM_MS, type Scenario, Stage } from "./stage.js";

/** A shard purges its keys a minute after its claim. It may still move when a host that was stopping starts again. */
const PURGE_MS = 65_000 + CALM_MS;

export class ActorsRun {
  readonly journal: Journal;
  readonly #seed: number;
  readonly #scenario: Scenario;
  readonly #stage: Stage;

  constructor(seed: number) {
    this.#seed = seed;
    this.#scenario = scenarioOf(seed);
    this.#stage = new Stage(seed, this.#scenario);
    this.journal = this.#stage.journal;
  }

  async run(): Promise<SeedReport> {
    const stage = this.#stage;
    const { clock, cluster, callers } = stage;
    await stage.start();
    await this.#scenario.play(stage);
    await stage.heal();
    await this.#rest();
    if (stage.random() < 0.01) await this.#awaitPurge();
    const { processes, members } = cluster;
    const counts = { steps: clock.steps, calls: callers.calls, handovers: processes - members.size };
    const broken = this.journal.broken.slice(0, 3);
    return { seed: this.#seed, broken, nodes: members.size, recoveryMs: stage.recoveryMs, ...counts };
  }

  async #rest(): Promise<void> {
    const { workload, cluster, history, callers } = this.#stage;
    workload.end();
    await this.#stage.eventually(() => {
      for (const { name, host } of cluster.hosts) {
        const { awake = 0, pending = 0, invocations = 0, outbox = 0 } = host?.status()[0] ?? {};
        if (awake + pending + invocations + outbox === 0) continue;
        return ["heals", `${name} does not rest: ${JSON.stringify({ awake, pending, invocations, outbox })}`];
      }
      return history.unfinished();
    });
    callers.checkRejected();
  }

  /** The storage checks each purge. */
  async #awaitPurge(): Promise<void> {
    const { keys, shards, clock } = this.#stage.database.options;
    if (this.journal.broken.length > 0) return;
    if (await clock.runUntil(() => keys.purged.size === shards, { withinMs: PURGE_MS })) return;
    this.journal.violated("retention", "a shard does not purge its keys");
  }
}
