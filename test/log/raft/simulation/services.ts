/** Every member stands for the root of a tree. Its leaves are the users of the services' own simulation, with all their checks. */
import { createNode, elect } from "../../../../src/index.js";
import { codeOf } from "../../../../src/base/mishaps.js";
import { hosting, tasks, type TaskWorker } from "../../../../src/services.js";
import { BarrierUsers } from "../../../coordination/simulation/barrier-users.js";
import { ElectionUsers } from "../../../coordination/simulation/election-users.js";
import { LockUsers } from "../../../coordination/simulation/lock-users.js";
import type { Leaf, Stage, Users } from "../../../coordination/simulation/stage.js";
import { StoreUsers } from "../../../coordination/simulation/store-users.js";
import { Races } from "../../../tasks/simulation/races.js";
import { pause, type Started } from "./cluster.js";
import type { EngineRun, Workload } from "./engine-run.js";

const LEAVES = ["shop.x", "shop.y", "shop.z"];
const EXPECTED = new Set(["LEASE_LOST", "WAIT_TIMED_OUT", "BARRIER_BROKEN", "REQUEST_REFUSED"]);

export class Services implements Workload {
  readonly faultsMs = 20_000;
  readonly recoveryMs = 60_000;
  readonly served: number[];
  terms = 0;
  readonly #run: EngineRun;
  readonly #users: readonly Users[];
  readonly #leaves: readonly Leaf[];

  constructor(run: EngineRun) {
    this.#run = run;
    this.#users = [
      new LockUsers(run),
      new StoreUsers(run),
      new ElectionUsers(run),
      new BarrierUsers(run, LEAVES),
      claimers(run),
    ];
    this.served = this.#users.map(() => 0);
    this.#leaves = LEAVES.map((path) => this.#leaf(path));
  }

  async use({ host: { clock, random, transport }, log, name: id }: Started): Promise<void> {
    for await (const term of elect("shop", { log, id, clock, random, snapshotEvery: 30 })) {
      this.terms++;
      const root = createNode({ path: "shop", transport, clock, random, ...hosting(term) });
      root.on("node.fenced", () => {});
      await root.start();
      await root.ended;
    }
  }

  check(): void {
    for (const users of this.#users) users.check?.();
  }

  conclude(): Promise<unknown> {
    return Promise.all(this.#users.map((users) => users.conclude(this.#leaves[0] as Leaf)));
  }

  #leaf(path: string): Leaf {
    const host = this.#run.cluster.host(path);
    const node = createNode({ path, clock: host.clock, random: host.random, transport: host.transport });
    const leaf = { name: path, node, host, pause: (ms: number) => pause(host, ms) };
    void node.start();
    for (const place of this.#users.keys()) void this.#keepUsing(place, leaf);
    return leaf;
  }

  async #keepUsing(place: number, leaf: Leaf): Promise<void> {
    for (;;) {
      await leaf.pause(this.#run.random() * 1_000);
      await this.#users[place]?.use(leaf).then(
        () => (this.served[place] = (this.served[place] ?? 0) + 1),
        (error: Error) => EXPECTED.has(codeOf(error)) || this.#run.breaks(`${leaf.name}: ${error.stack}`),
      );
    }
  }
}

function claimers(stage: Stage): Users {
  const [races, workers] = [new Races(stage), new Map<Leaf, TaskWorker>()];
  return {
    use: async (leaf) => {
      const worker = workers.get(leaf) ?? (await tasks(leaf.node).work({}, { types: ["race"] }));
      workers.set(leaf, worker);
      await races.race(leaf, worker);
    },
    conclude: async () => races.faults().forEach((what) => stage.breaks(what)),
  };
}
