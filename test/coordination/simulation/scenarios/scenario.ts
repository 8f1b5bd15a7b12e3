/** A small simulated world for one situation that random faults rarely produce. Its parameters come from the seed. */
import {
  createNode,
  type Log,
  type Node,
  type NodeOptions,
  type Random,
  type Transport,
} from "../../../../src/index.js";
import { seededRandom, SimulatedClock, type SimulatedHost, SimulatedNetwork } from "../../../../src/testing/index.js";
import { type Connection, simulatedLog } from "../../../log/simulation/simulated-log.js";
import { SimulatedServer } from "../../../log/simulation/simulated-server.js";
import { Truth } from "../../../log/simulation/truth.js";

export interface Process {
  readonly host: SimulatedHost;
  readonly log: Log;
  readonly connection: Connection;
}

export class Scenario {
  readonly random: Random;
  readonly clock = new SimulatedClock();
  readonly network: SimulatedNetwork;
  readonly hasLost = false;
  /** The first violation; null if there is none. */
  broken: string | null = null;
  /** Runs after every step. */
  check = (): void => {};
  readonly server: SimulatedServer;
  #processes = 0;

  constructor(seed: number, maxPayloadBytes = 1_048_576) {
    this.random = seededRandom(seed * 2 + 1);
    this.network = new SimulatedNetwork({ clock: this.clock, random: seededRandom(seed * 2), maxPayloadBytes });
    this.server = new SimulatedServer(this.clock, this.random, new Truth(this));
    this.server.isCalm = true;
  }

  get nowMs(): number {
    return this.clock.now();
  }

  breaks(what: string): void {
    this.broken ??= `${Math.round(this.nowMs)} ms: ${what}`;
  }

  note(): void {}

  between(min: number, max: number): number {
    return min + this.random() * (max - min);
  }

  /** A process whose clock drifts, and whose wall clock may be far off. */
  process(skewMaxMs = 3_600_000): Process {
    const options = { clockRate: this.between(0.991, 1.009), wallSkewMs: this.between(-skewMaxMs, skewMaxMs) };
    const host = this.network.host(`p${++this.#processes}`, options);
    const connection = { cutUntilMs: 0 };
    return { host, connection, log: simulatedLog(this.server, host, connection) };
  }

  node(
    { clock, random, transport }: SimulatedHost,
    options: Omit<NodeOptions, "transport"> & { transport?: Transport },
  ): Node {
    const node = createNode({ clock, random, transport, ...options });
    node.on("node.fenced", () => {});
    return node;
  }

  async run(ms: number, isOver = (): boolean => false): Promise<void> {
    const step = (): boolean => {
      this.check();
      return this.broken !== null || isOver();
    };
    await this.clock.runUntil(step, { withinMs: ms });
  }

  /** Lets time pass until the promise settles. @throws if it does not, or a violation was found */
  async settle<Value>(what: string, promise: Promise<Value>, withinMs = 120_000): Promise<Value> {
    let isSettled = false;
    const settled = (): void => void (isSettled = true);
    promise.then(settled, settled);
    await this.run(withinMs, () => isSettled);
    if (this.broken !== null) throw new Error(this.broken);
    if (!isSettled) throw new Error(`${what} did not end within ${withinMs} ms`);
    return promise;
  }
}
