/** Replicas in simulated processes, which declare the singleton `feed` and record its runs. */
import type { ActorState } from "../../../src/actors/state/state.js";
import { Closers } from "../../../src/app/closers.js";
import { resolveAppOptions } from "../../../src/app/options/options.js";
import { Replica } from "../../../src/app/replica/replica.js";
import { sleep } from "../../../src/base/async/sleep.js";
import { createNode, type Node, type StartContext } from "../../../src/index.js";
import { type SimulatedHost, SimulatedWorld } from "../../../src/testing/index.js";
import { simulatedLog } from "../../log/simulation/simulated-log.js";
import { SimulatedServer } from "../../log/simulation/simulated-server.js";
import { recorder } from "../shop.js";

export interface Run {
  readonly node: Node;
  readonly token: number;
  isOver: boolean;
}

export type Member = Replica & { readonly host: SimulatedHost };

interface MemberOptions {
  readonly node?: object;
  readonly root?: object;
  readonly services?: object;
  readonly actors?: readonly object[];
  readonly state?: ActorState;
  readonly workflows?: object;
}

export class Fleet {
  readonly world: SimulatedWorld;
  readonly runs: Run[] = [];
  /** The inputs of the commands that have started. */
  readonly handled: unknown[] = [];
  overlaps = 0;
  readonly #server: SimulatedServer;
  #count = 0;

  constructor(seed = 1) {
    this.world = new SimulatedWorld({ seed });
    this.#server = new SimulatedServer(this.world.clock, this.world.random, { added: () => {}, cut: () => {} });
    this.#server.isCalm = true;
  }

  get latest(): Run {
    return this.runs.at(-1) as Run;
  }

  /** Takes a second to stop. */
  feed(parts = {}) {
    const start = ({ path, transport, clock, random, token = 0 }: StartContext): Node => {
      const where = (input: unknown) => (this.handled.push(input), path);
      const slow = (input: unknown) => (where(input), sleep(clock, 2_000).then(() => path));
      const node = createNode({ path, transport, clock, random, commands: { where, slow }, authorize: () => true });
      const run = { node, token, isOver: false };
      node.onStop("feed", ({ signal }) => sleep(clock, 1_000, signal));
      node.on("node.ended", () => (run.isOver = true));
      if (this.runs.some(({ isOver }) => !isOver)) this.overlaps++;
      this.runs.push(run);
      return node;
    };
    return { id: "feed", singleton: true, start, ...parts };
  }

  async start(children: readonly object[] = [this.feed()], options: MemberOptions = {}): Promise<Member> {
    const { member, started } = this.launch(children, options);
    await this.settle(started);
    await this.world.run(10);
    return member;
  }

  /** Begins a start, and lets no time pass. */
  launch(children: object, { node = {}, root = {}, services = {}, actors = [], state, workflows }: MemberOptions) {
    const host = this.world.network.host(`replica-${this.#count++}`);
    const { clock, transport, random } = host;
    const parts = { node: { random, ...node }, root: { random, ...root }, services };
    const { logger } = recorder();
    const given = { name: "shop", storage: "postgres://simulated/shop", logger, actors, workflows, children, parts };
    const log = simulatedLog(this.#server, host, { cutUntilMs: 0 });
    const storage = { transport, log, actors: state, workflows: undefined };
    const app = new Replica({ ...resolveAppOptions(given as never), clock }, storage, new Closers(clock, () => {}));
    const member: Member = Object.assign(app, { host });
    return { member, started: app.start(new AbortController().signal) };
  }

  kill({ host, node }: Member): void {
    host.kill();
    for (const run of this.runs) if (run.node.path.startsWith(`${node.path}.`)) run.isOver = true;
  }

  async until(condition: () => boolean, withinMs = 60_000): Promise<void> {
    if (!(await this.world.until(condition, { withinMs }))) throw new Error(`not within ${withinMs} ms`);
  }

  async settle<Value>(promise: Promise<Value>, withinMs = 60_000): Promise<Value> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    await this.until(() => isSettled, withinMs);
    return promise;
  }
}

/** The root declares nothing, and the first of the two others leads. */
export async function threeReplicas(parts = {}) {
  const fleet = new Fleet();
  const web = await fleet.start([]);
  const first = await fleet.start([fleet.feed(parts)]);
  const second = await fleet.start([fleet.feed(parts)]);
  const where = (input?: unknown, options = {}) => web.node.call("shop.feed", "where", input, options);
  return { fleet, web, first, second, where };
}

export const feedOf = ({ node }: Member): string => `${node.path}.feed`;

export const stateAt = ({ node }: Member) => node.whichChildren().find(({ id }) => id === "feed")?.state;
