/** The simulated processes of one run, and the ways to wait for them. */
import { codeOf } from "../../../src/base/mishaps.js";
import { createNode, type Log, memoryLog, type Node, type NodeOptions } from "../../../src/index.js";
import { SimulatedClock } from "../../../src/testing/world/simulated-clock.js";
import type { SimulatedHost } from "../../../src/testing/world/simulated-host.js";
import { type SimulatedHostOptions, SimulatedNetwork } from "../../../src/testing/world/simulated-network.js";
import { Dice } from "../fleet/dice.js";
import { History } from "../fleet/history.js";
import type { ConfinedRule } from "./rules.js";

export interface Process {
  readonly node: Node;
  readonly host: SimulatedHost;
}

export type Settled<Value> = { readonly value: Value } | { readonly code: string; readonly message: string };

/** Covers the repair of a session, and a few attempts after it. */
const PATIENCE_MS = 90_000;

export class Stage {
  readonly clock = new SimulatedClock();
  readonly history = new History<ConfinedRule>(this.clock);
  readonly dice: Dice;
  readonly network: SimulatedNetwork;
  readonly processes: Process[] = [];
  /** How many of the faulty child's requests were compared with the model. */
  judged = 0;
  readonly #log = memoryLog({ clock: this.clock });

  constructor(seed: number) {
    this.dice = new Dice(seed * 2);
    const { random } = new Dice(seed * 2 + 1);
    this.network = new SimulatedNetwork({ clock: this.clock, random });
  }

  /** The one log of this run, which a process reads only while it runs. No cut of the network affects it. */
  logAt({ clock }: SimulatedHost): Log {
    const open: Log["open"] = (name, reader) =>
      this.#log.open(name, {
        ...reader,
        record: (bytes, sequence) => clock.defer(() => reader.record(bytes, sequence)),
        caughtUp: (ageMs) => clock.defer(() => reader.caughtUp(ageMs)),
        reset: (reason) => clock.defer(() => reader.reset(reason)),
      });
    return { ...this.#log, silenceMs: 1_000, open };
  }

  /** Starts a process that exits when its node has ended. The network knows it by `name`, also after a restart. */
  spawn(
    name: string,
    build: (host: SimulatedHost) => Omit<NodeOptions, "transport"> & Partial<Pick<NodeOptions, "transport">>,
    clocks: SimulatedHostOptions = {},
  ): Process {
    const host = this.network.host(name, clocks);
    const { transport, clock, random } = host;
    const node = createNode({ transport, clock, random, logger: "silent", ...build(host) });
    node.on("state.changed", ({ state }) => this.history.note(`${name} [${node.epoch}] is ${state}`));
    node.on("node.ended", ({ reason }) => {
      this.history.note(`${name} has ended: ${reason}`);
      clock.setTimeout(() => host.kill(), 1);
    });
    node.start().catch((error: unknown) => this.history.note(`${name} did not start: ${String(error)}`));
    this.processes.push({ node, host });
    return { node, host };
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.clock.setTimeout(resolve, ms));
  }

  /** Lets time pass until the work has ended. The rule is broken if it fails or takes too long. */
  async expect<Value>(rule: ConfinedRule, what: string, work: Promise<Value>, withinMs = PATIENCE_MS): Promise<Value> {
    const ends: Settled<Value>[] = [];
    void settle(work).then((end) => ends.push(end));
    await this.clock.runUntil(() => ends.length > 0 || this.history.isBroken, { withinMs });
    const [end] = ends;
    if (end !== undefined && "value" in end) return end.value;
    this.history.breaks(rule, `${what}: ${end === undefined ? `no end within ${withinMs} ms` : end.message}`);
    throw new Error("a rule is broken");
  }

  /** Repeats an attempt until it succeeds, for as long as a tree may need to recover. */
  async eventually(rule: ConfinedRule, what: string, attempt: () => Promise<unknown>): Promise<void> {
    const startMs = this.clock.now();
    for (;;) {
      const late = this.sleep(5_000).then(() => Promise.reject(new Error("no answer")));
      const end = await this.expect(rule, what, settle(Promise.race([attempt(), late])));
      if ("value" in end) break;
      if (this.clock.now() > startMs + PATIENCE_MS) return this.history.breaks(rule, `${what}: ${end.message}`);
      await this.clock.advance(1_000);
    }
    this.history.longestWaitMs = Math.max(this.history.longestWaitMs, this.clock.now() - startMs);
  }
}

export function settle<Value>(work: Promise<Value>): Promise<Settled<Value>> {
  return work.then(
    (value) => ({ value }),
    (error: unknown) => ({ code: codeOf(error), message: `${codeOf(error)} ${String(error)}` }),
  );
}
