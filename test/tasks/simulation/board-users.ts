/** What each simulated process does with the board, and how the board must look when all is over. */
import { codeOf, toError } from "../../../src/base/mishaps.js";
import { tasks, type TaskWorker, type TrailEntry } from "../../../src/services.js";
import type { Leaf, Stage } from "../../coordination/simulation/stage.js";
import { claimsDuringPauses, FlowUsers } from "./flow-users.js";
import { Imports } from "./imports.js";
import { Jobs } from "./jobs.js";
import { Orders, overtakenEntries, starvedTasks } from "./orders.js";
import { Races } from "./races.js";
import { exceededLimits, skippedTurns, Tenants } from "./tenants.js";

/** What may become of an operation while there are faults. */
const EXPECTED = /^(LEASE_LOST|WAIT_TIMED_OUT|NODE_ENDED|REQUEST_REFUSED.*(UNKNOWN_WORKER|NO_ROOM))/;
const NO_TRANSITIONS: ReadonlySet<string> = new Set(["task.progressed", "task.claimLost", "task.debounced"]);
const WORKERS_OF_LEAF = 6;

export class BoardUsers {
  /** Nobody begins anything new. */
  isClosing = false;
  operations = 0;
  readonly #stage: Stage;
  readonly #jobs: Jobs;
  readonly #races: Races;
  readonly #flow: FlowUsers;
  readonly #tenants: Tenants;
  readonly #orders: Orders | null;
  readonly #imports: Imports | null;
  /** Numbers of the entries that have reached the sink; null in a run without one. */
  readonly #witnessed: Set<number> | null;

  constructor(stage: Stage, { hasOrders, hasImports }: { readonly hasOrders: boolean; readonly hasImports: boolean }) {
    this.#stage = stage;
    this.#jobs = new Jobs(stage);
    this.#races = new Races(stage);
    this.#flow = new FlowUsers(stage);
    this.#tenants = new Tenants(stage);
    this.#orders = hasOrders ? new Orders(stage) : null;
    this.#imports = hasImports ? new Imports(stage) : null;
    this.#witnessed = stage.random() < 0.25 ? new Set() : null;
  }

  logged(fields: object): void {
    this.#jobs.logged(fields);
  }

  join(leaf: Leaf): void {
    const board = tasks(leaf.node);
    void this.#try(this.#jobs.work(leaf));
    void this.#try(board.work({}, { types: ["race"] }).then((worker) => this.#use(leaf, worker)));
    void this.#try(board.work({}, { types: ["pulled"] }).then((worker) => this.#pull(worker)));
    void this.#try(this.#flow.work(leaf));
    void this.#try(this.#tenants.work(leaf));
    if (this.#orders !== null) void this.#try(this.#orders.work(leaf));
    if (this.#imports !== null) void this.#try(this.#imports.work(leaf));
    const sink = async (entries: readonly TrailEntry[]): Promise<void> => {
      await leaf.pause(700);
      for (const { number } of entries) this.#witnessed?.add(number);
    };
    if (this.#witnessed !== null && leaf.node.path === "shop.l1") void this.#try(board.witness(sink));
  }

  async #use(leaf: Leaf, racer: TaskWorker): Promise<void> {
    const { random } = this.#stage;
    while (!this.isClosing) {
      const pulled = random() < 0.3 ? [tasks(leaf.node).create({ type: "pulled" })] : [];
      const acts = [
        this.#jobs.create(leaf),
        this.#jobs.create(leaf),
        this.#races.race(leaf, racer),
        this.#flow.act(leaf),
        this.#tenants.act(leaf),
        ...pulled,
        ...(this.#orders === null ? [] : [this.#orders.act(leaf)]),
        ...(this.#imports === null ? [] : [this.#imports.act(leaf), this.#imports.act(leaf)]),
      ];
      await Promise.all(acts.map((act) => this.#try(act)));
      await leaf.pause(random() * 3_000);
    }
  }

  async #pull(worker: TaskWorker): Promise<void> {
    for (;;) await this.#try((await worker.next()).complete());
  }

  async #try(act: Promise<unknown>): Promise<void> {
    try {
      await act;
      this.operations += 1;
    } catch (error) {
      const text = `${codeOf(error)} ${toError(error).stack}`;
      if (!EXPECTED.test(text)) this.#stage.breaks(text);
    }
  }

  /** What is wrong, or not over yet. The cheap questions come first. */
  async faults(leaf: Leaf, leaves: number): Promise<readonly string[]> {
    const board = tasks(leaf.node);
    await this.#flow.settle(leaf);
    await this.#imports?.settle(leaf);
    const stats = await board.stats();
    const isIdle = stats.used === 0 && stats.tasks.running + stats.tasks.delayed === 0;
    if (
      !isIdle ||
      stats.workers !== leaves * (WORKERS_OF_LEAF + Number(this.#orders !== null) + Number(this.#imports !== null))
    )
      return [`the board does not come to rest: ${JSON.stringify(stats)}`];
    const leftovers = (await this.#imports?.faults(leaf)) ?? [];
    if (leftovers.length > 0) return leftovers;
    const [waiting, jobs, flow, tenants, trail] = await Promise.all([
      board.list({ state: "waiting" }),
      this.#jobs.faults(leaf),
      this.#flow.faults(leaf),
      this.#tenants.faults(leaf),
      this.#trailFaults(leaf),
    ]);
    const pulled = waiting.filter(({ type }) => type === "pulled").map(({ id }) => `nobody pulls ${id}`);
    return [...pulled, ...jobs, ...flow, ...tenants, ...trail, ...this.#races.faults()];
  }

  /** It forgets the ended tasks, so it comes after `faults`. */
  flood(leaf: Leaf): Promise<void> {
    return this.#try(this.#flow.flood(leaf));
  }

  /** By the board's own record a task is claimed only while nobody has it, and completed once, by who has it. */
  async #trailFaults({ node }: Leaf): Promise<readonly string[]> {
    const latest = new Map<unknown, TrailEntry>();
    const entries: TrailEntry[] = [];
    let next: number | null = null;
    for await (const entry of tasks(node).trail()) {
      const { number, what, task, worker } = entry;
      if (number !== (next ?? number) || this.#witnessed?.has(number) === false)
        return [`a gap in the trail or the sink at ${number}`];
      next = number + 1;
      entries.push(entry);
      if (!what.startsWith("task.") || NO_TRANSITIONS.has(what)) continue;
      const before = latest.get(task);
      const isClaimed = before?.what === "task.claimed";
      const isWrong =
        what === "task.completed" ? !isClaimed || before.worker !== worker : what === "task.claimed" && isClaimed;
      if (isWrong || before?.what === "task.completed") return [`${task}: ${what} after ${before?.what}`];
      latest.set(task, entry);
    }
    return [
      ...claimsDuringPauses(entries),
      ...this.#flow.claimsAfterSuccessors(entries),
      ...skippedTurns(entries),
      ...exceededLimits(entries),
      ...overtakenEntries(entries),
      ...starvedTasks(entries),
    ];
  }
}
