/**
 * Schedules under faults, in virtual time: roots and dispatchers are killed and paused, clocks disagree and jump, calls to the
 * workflow state stall or fail, and retention forgets tasks and runs as soon as it can.
 *
 * `SCHEDULE_SEEDS=1000 npx vitest run test/schedules/simulation` runs more seeds.
 */
import { expect, test } from "vitest";
import { sleep } from "../../src/base/async/sleep.js";
import { type Client, createClient, createNode, elect } from "../../src/index.js";
import { hosting, schedules, tasks, type WorkflowStarter } from "../../src/services.js";
import { seededRandom, SimulatedClock, type SimulatedHost, SimulatedNetwork } from "../../src/testing/index.js";
import { workflows, type Workflows } from "../../src/workflows.js";
import { simulatedLog } from "../log/simulation/simulated-log.js";
import { SimulatedServer } from "../log/simulation/simulated-server.js";
import { ClockJumps } from "../coordination/simulation/clock-jumps.js";
import { sized } from "../support/sample.js";

const SEEDS = Number(process.env["SCHEDULE_SEEDS"] ?? sized({ sample: 1, whole: 3 }));
const EVERY_MS = 10_000;
const FAULTS = 12;

class ScheduleSimulation {
  readonly clock = new SimulatedClock();
  /** For each tick, the distinct runs that executed a step. */
  readonly runs = new Map<string, Set<unknown>>();
  readonly #random;
  readonly #network;
  readonly #server;
  readonly #jumps;
  readonly #hosts = new Map<string, SimulatedHost>();
  #count = 0;
  #isCalm = false;
  terms = 0;

  constructor(seed: number) {
    const { clock } = this;
    const random = (this.#random = seededRandom(seed));
    this.#network = new SimulatedNetwork({ clock, random });
    this.#server = new SimulatedServer(clock, random, { added: () => {}, cut: () => {} });
    this.#server.isCalm = true;
    this.#jumps = new ClockJumps(clock, seed, 10 * EVERY_MS);
  }

  /** Returns the ids of the tasks that were created, and the schedules before and after the faults. */
  async run() {
    for (const name of ["root-a", "root-b", "app-a", "app-b"]) this.#start(name);
    await this.clock.advance(15_000);
    const observer = this.#client(this.#network.host("observer"));
    const first = await this.#settle(schedules(observer).list());
    for (let fault = 0; fault < FAULTS; fault++) {
      this.#harm();
      this.#jumps.maybeJump([...this.#hosts.values()].filter(({ name }) => name.startsWith("root")));
      await this.clock.advance(this.#random() * 2 * EVERY_MS);
    }
    this.#isCalm = true;
    await this.clock.advance(150_000);
    const last = await this.#settle(schedules(observer).list());
    await this.clock.advance(EVERY_MS / 2);
    const created: string[] = [];
    const read = async (): Promise<void> => {
      for await (const { what, task } of tasks(observer).trail()) if (what === "task.created") created.push(task ?? "");
    };
    await this.#settle(read());
    return { first, last, created };
  }

  #harm(): void {
    const [name, host] = [...this.#hosts][Math.floor(this.#random() * this.#hosts.size)] as [string, SimulatedHost];
    const forMs = this.#random() ** 2 * 45_000;
    if (!host.isAlive) return;
    if (this.#random() < 0.6) {
      // Just after a tick, while it is being delivered.
      const delayMs = EVERY_MS - (this.clock.wallNow() % EVERY_MS) + this.#random() * 100;
      this.clock.setTimeout(() => {
        if (!host.isAlive) return;
        host.kill();
        this.clock.setTimeout(() => this.#start(name), forMs);
      }, delayMs);
    } else {
      host.pause();
      this.clock.setTimeout(() => host.resume(), forMs);
    }
  }

  #start(name: string): void {
    const wallSkewMs = this.#random() < 0.5 ? 0 : Math.round((this.#random() - 0.5) * 6_000);
    const host = this.#network.host(`${name}-${++this.#count}`, { wallSkewMs });
    this.#hosts.set(name, host);
    void (name.startsWith("root") ? this.#root(host) : this.#app(host));
  }

  async #root(host: SimulatedHost): Promise<void> {
    const { clock, random, transport, name: id } = host;
    for await (const term of elect("shop", {
      log: simulatedLog(this.#server, host, { cutUntilMs: 0 }),
      clock,
      random,
      id,
    })) {
      this.terms++;
      const options = { leaseMs: 10_000, tasks: { endedMax: 1, endedMs: 1 } };
      const shop = createNode({ path: "shop", transport, clock, random, ...hosting(term, options) });
      shop.on("node.fenced", () => {});
      await shop.start().catch(() => {});
      await shop.ended;
    }
  }

  async #app(host: SimulatedHost): Promise<void> {
    const node = this.#client(host);
    const flows = workflows(node, {
      pollMs: 2_000,
      random: host.random,
      retention: { endedMax: 0 },
      onError: () => {},
      executors: {
        bill: ({ runId, workflowContext }) => {
          this.runs.set(runId, (this.runs.get(runId) ?? new Set()).add(workflowContext["creation"]));
        },
      },
    });
    const timetable = schedules(node, { workflows: this.#unreliable(host, flows) });
    await timetable.declare("run", { everyMs: EVERY_MS, missed: "all", workflow: [{ id: "bill" }] });
    await timetable.declare("task", { everyMs: EVERY_MS, missed: "all", task: { type: "report" } });
    await tasks(node).work({ report: () => null }, { slots: 4 });
  }

  /** Marks each creation, so that a second run with the same id is noticed. */
  #unreliable(host: SimulatedHost, flows: Workflows): WorkflowStarter {
    const mishap = async (): Promise<void> => {
      const dice = this.#isCalm ? 1 : this.#random();
      if (dice < 0.02) throw new Error("the state is unreachable");
      if (dice < 0.06) await sleep(host.clock, this.#random() * 60_000);
    };
    const shaky = async <Value>(call: () => Promise<Value>): Promise<Value> => {
      await mishap();
      await flows.prune();
      const value = await call();
      await mishap();
      return value;
    };
    return {
      check: (workflow, options) => flows.check(workflow, options),
      create: (workflow, options) =>
        shaky(() => flows.create(workflow, { ...options, context: { creation: ++this.#count } })),
      list: (query) => shaky(() => flows.list(query)),
      resume: (id, options) => shaky(() => flows.resume(id, options)),
      cancel: (id, options) => flows.cancel(id, options),
      delete: (id) => shaky(() => flows.delete(id)),
    };
  }

  #client({ clock, random, transport }: SimulatedHost): Client {
    return createClient({ root: "shop", name: "app", clock, random, transport });
  }

  async #settle<Value>(promise: Promise<Value>): Promise<Value> {
    let isSettled = false;
    const note = (): void => void (isSettled = true);
    promise.then(note, note);
    if (!(await this.clock.runUntil(() => isSettled, { withinMs: 60_000 })))
      throw new Error("the root does not answer");
    return promise;
  }
}

function timesOf(ids: Iterable<string>): number[] {
  return Array.from(ids, (id) => Date.parse(id.slice(id.indexOf("@") + 1))).toSorted((one, other) => one - other);
}

test.each(Array.from({ length: SEEDS }, (_, index) => index + 1))("each tick fires once with seed %i", async (seed) => {
  const simulation = new ScheduleSimulation(seed);
  const { first, last, created } = await simulation.run();
  expect([...simulation.runs].filter(([, creations]) => creations.size > 1)).toEqual([]);
  for (const [place, times] of [timesOf(simulation.runs.keys()), timesOf(created)].entries()) {
    const [fromMs, untilMs] = [first[place]?.nextMs ?? NaN, last[place]?.nextMs ?? NaN];
    expect(untilMs).toBeGreaterThan(simulation.clock.wallNow() - 2 * EVERY_MS);
    const expected = Array.from({ length: (untilMs - fromMs) / EVERY_MS }, (_, index) => fromMs + index * EVERY_MS);
    expect(times.filter((atMs) => atMs >= fromMs && atMs < untilMs)).toEqual(expected);
  }
});

test("a seed replays exactly, and replaces the root", async () => {
  const [one, other] = [new ScheduleSimulation(3), new ScheduleSimulation(3)];
  expect(await one.run()).toEqual(await other.run());
  expect(one.runs).toEqual(other.runs);
  expect(one.terms).toBeGreaterThan(1);
});
