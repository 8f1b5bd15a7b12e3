/** One seed of the simulation of direct routes: a scenario and then streams under faults, the recovery from each, and the end of every process. */
import { SimulatedWorld } from "../../../src/testing/world/simulated-world.js";
import type { SeedReport } from "../seed-worker.js";
import { Deployment, type DeploymentPort } from "./deployment.js";
import { Faults } from "./faults.js";
import { describe, History } from "./history.js";
import { SCENARIOS, type Stage, streamUnderFaults, untilAnswered } from "./scenarios.js";
import { CALLERS, Dice, drawSetup, mayGoDirect } from "./setup.js";
import { Streams } from "./streams.js";
import { Wire } from "./wire.js";
import { Workload } from "./workload.js";

const RECOVERY_MS = 120_000;
const STREAMS_END_MS = 90_000;
const MEMBERS = 3;

export class RoutesRun {
  readonly history: History;
  readonly streams: Streams;
  readonly wire: Wire;
  readonly #seed: number;
  readonly #stage: Stage;

  constructor(seed: number) {
    const world = new SimulatedWorld({ seed });
    const dice = new Dice(world.random);
    const setup = drawSetup(seed, dice);
    const now = (): number => world.clock.now();
    const history = new History(setup, now);
    this.streams = new Streams(seed, { world, setup, history });
    this.wire = new Wire(history, now);
    const port: DeploymentPort = { world, dice, setup, history, wire: this.wire, streams: this.streams };
    const deployment = new Deployment(port);
    this.history = history;
    this.#seed = seed;
    this.#stage = {
      ...port,
      deployment,
      workload: new Workload(port, deployment),
      faults: new Faults(port, deployment),
    };
  }

  async run(): Promise<SeedReport> {
    const { world, setup, history, deployment, faults, streams } = this.#stage;
    history.note(JSON.stringify(setup));
    for (const role of [...deployment.hops, ...CALLERS]) deployment.start(role);
    while (deployment.members.length < MEMBERS) faults.startMember();
    await world.run(500);
    await SCENARIOS[setup.scenario](this.#stage);
    const recoveryMs = await this.#recover();
    await this.#playStreams();
    await this.#stopAll();
    streams.checkEnds();
    history.checkOutcomes();
    const counts = { steps: world.network.stats.delivered, nodes: deployment.all.length, handovers: faults.deploys };
    return { seed: this.#seed, broken: history.broken, calls: history.calls.length, recoveryMs, ...counts };
  }

  /** Some runs leave streams open, for the stop to end. */
  async #playStreams(): Promise<void> {
    const { world, dice, deployment, faults, streams } = this.#stage;
    await streamUnderFaults(this.#stage);
    await this.#recover();
    await world.until(() => streams.haveEnded, { withinMs: STREAMS_END_MS });
    streams.checkEnds();
    streams.checkFailures(faults.all);
    if (!dice.chance(0.3)) return;
    streams.burst(4, deployment);
    await world.run(dice.pick([40, 100]));
  }

  /** Ends the faults, and waits until every caller is served again, directly if it may be. Returns how long that took, milliseconds. */
  async #recover(): Promise<number> {
    const { world, history, deployment, workload, setup, faults, wire } = this.#stage;
    await world.run(Math.max(0, faults.quietAtMs - world.clock.now()));
    world.heal();
    wire.losesFrame = () => false;
    const startedAtMs = world.clock.now();
    deployment.denied.clear();
    if (!deployment.members.some(({ kind }) => kind === "plain" || kind === "serial")) deployment.startMember("plain");
    let waiting = CALLERS;
    for (let pauseMs = 100; waiting.length > 0; pauseMs = Math.min(2 * pauseMs, 1_000)) {
      // Of two processes at one path, the older may have won before it stopped.
      for (const role of [...deployment.hops, ...CALLERS])
        if (deployment.process(role).hasEnded) deployment.start(role);
      const calls = waiting.map((caller) => workload.call(caller, { timeoutMs: 1_000 }));
      await world.until(() => calls.every(({ end }) => end !== null), { withinMs: 2_000 });
      const good = calls.filter(
        (call) => call.end?.status === "completed" && call.wentDirect === mayGoDirect(setup, call.caller),
      );
      waiting = waiting.filter((caller) => !good.some((call) => call.caller === caller));
      if (waiting.length > 0) await world.run(pauseMs);
      if (world.clock.now() - startedAtMs < RECOVERY_MS) continue;
      history.breaks("recovers", calls.map(describe).join("; "));
      break;
    }
    const recoveryMs = world.clock.now() - startedAtMs;
    await untilAnswered(this.#stage);
    return recoveryMs;
  }

  async #stopAll(): Promise<void> {
    const { world, history, deployment, dice } = this.#stage;
    const living = deployment.all.filter(({ host }) => host.isAlive);
    for (const process of living) deployment.later(process, dice.pick([1, 50]), () => process.endpoint.stop());
    const isQuiet = await world.until(() => world.clock.pending === 0, { withinMs: 60_000 });
    if (!isQuiet) history.breaks("ends-clean", `${world.clock.pending} timers are left`);
    for (const { name, host, hasEnded } of living) {
      if (!hasEnded) history.breaks("ends-clean", `${name} has not ended`);
      else if (host.subscriptions > 0) history.breaks("ends-clean", `${name} has ${host.subscriptions} subscriptions`);
    }
  }
}
