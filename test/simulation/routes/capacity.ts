/** Simulates the capacity plan of docs/reference/nodes.md, and counts what the plan predicts. */
import { createClient, createNode, type Endpoint, pool, type Transport } from "../../../src/index.js";
import { type Here, SimulatedWorld } from "../../../src/testing/world/simulated-world.js";

export interface CapacityPlan {
  readonly callers: number;
  readonly members: number;
  /** Calls of each caller in a second. */
  readonly callRate: number;
}

export interface CapacityCounts {
  readonly sessions: number;
  readonly callsPerSecond: number;
  readonly failedCalls: number;
  readonly ticketsPerSecond: number;
  /** Messages that the root's process receives. */
  readonly rootMessagesPerSecond: number;
  /** Messages in direct sessions, in both directions. */
  readonly messagesPerCall: number;
  /** The calls of the busiest member, relative to the mean. */
  readonly busiestShare: number;
}

export const OPERATIONS = ["reserve", "confirm", "refund"] as const;
/** One renewal cycle of the default `ticketMs`. */
const MEASURED_SECONDS = 20;

class Counts {
  calls = 0;
  failedCalls = 0;
  authorizations = 0;
  rootMessages = 0;
  directMessages = 0;
  readonly byMember = new Map<string, number>();
}

export class CapacityRun {
  readonly #plan: CapacityPlan;
  readonly #world = new SimulatedWorld({ seed: 1 });
  /** The subjects on which callers have reached members: one for each session. */
  readonly #sessions = new Set<string>();
  #counts = new Counts();

  constructor(plan: CapacityPlan) {
    this.#plan = plan;
  }

  async run(): Promise<CapacityCounts> {
    const { callers, members, callRate } = this.#plan;
    this.#startRoot();
    for (let n = 0; n < members; n++) this.#startMember(`m${n}`);
    await this.#world.run(1_000);
    for (let n = 0; n < callers; n++) this.#startCaller(`c${n}`);
    // Members with equal load take turns, so each caller has then called each member.
    await this.#world.run(5_000 + (1_000 * members) / callRate);
    const counts = (this.#counts = new Counts());
    await this.#world.run(1_000 * MEASURED_SECONDS);
    return {
      sessions: this.#sessions.size,
      callsPerSecond: counts.calls / MEASURED_SECONDS,
      failedCalls: counts.failedCalls,
      ticketsPerSecond: counts.authorizations / MEASURED_SECONDS,
      rootMessagesPerSecond: counts.rootMessages / MEASURED_SECONDS,
      messagesPerCall: counts.directMessages / counts.calls,
      busiestShare: (Math.max(...counts.byMember.values()) * members) / counts.calls,
    };
  }

  #startRoot(): void {
    const authorize = (): boolean => ++this.#counts.authorizations > 0;
    this.#world.process("shop", (here) =>
      createNode({
        ...listening(here, () => this.#counts.rootMessages++),
        path: "shop",
        children: [pool("orders", { direct: true })],
        authorize,
        authorizeCacheMs: 60_000,
      }),
    );
  }

  #startMember(id: string): void {
    const handle = (): void => void this.#counts.byMember.set(id, (this.#counts.byMember.get(id) ?? 0) + 1);
    const commands = Object.fromEntries(OPERATIONS.map((name) => [name, handle]));
    const count = (subject: string): void => {
      if (!subject.startsWith("ft.sim.to.")) return;
      this.#sessions.add(subject);
      this.#counts.directMessages++;
    };
    this.#world.process(id, (here) => createNode({ ...listening(here, count), path: `shop.orders.${id}`, commands }));
  }

  #startCaller(name: string): void {
    const count = (subject: string): void => {
      if (subject.startsWith("ft.sim.from.")) this.#counts.directMessages++;
    };
    const client = this.#world.client(name, (here) =>
      createClient({ ...listening(here, count), root: "shop", name: "gateway" }),
    );
    client.clock.setTimeout(() => this.#keepCalling(client, 0), 1_000 * this.#world.random());
  }

  #keepCalling(caller: Endpoint, n: number): void {
    caller.call("shop.orders", OPERATIONS[n % OPERATIONS.length] ?? "").then(
      () => this.#counts.calls++,
      () => this.#counts.failedCalls++,
    );
    caller.clock.setTimeout(() => this.#keepCalling(caller, n + 1), 1_000 / this.#plan.callRate);
  }
}

/** Reports the subject of each message that the process receives. */
function listening(here: Here, heard: (subject: string) => void): Here {
  const subscribe: Transport["subscribe"] = (pattern, listener) =>
    here.transport.subscribe(pattern, (payload, subject) => {
      heard(subject);
      listener(payload, subject);
    });
  return { ...here, transport: Object.assign(Object.create(here.transport) as Transport, { subscribe }) };
}
