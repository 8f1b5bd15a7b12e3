/** The processes of a run: a root, maybe a relay, the members of a pool, and two callers. */
import {
  type Commands,
  createClient,
  createNode,
  type Endpoint,
  type HandlerContext,
  type Node,
  nodeOperations,
  type NodeOptions,
  pool,
} from "../../../src/index.js";
import type { SimulatedHost } from "../../../src/testing/world/simulated-host.js";
import type { Here, SimulatedWorld } from "../../../src/testing/world/simulated-world.js";
import type { History } from "./history.js";
import { type CallerName, type Dice, hasRule, type Hop, REQUEST_TIMEOUT_MS, type Setup, wayOf } from "./setup.js";
import type { Streams } from "./streams.js";
import type { Wire } from "./wire.js";

/** `serial` runs one handler at a time. `narrow` also has a queue of one. `failing` throws. */
export type MemberKind = "plain" | "serial" | "narrow" | "failing";

export interface Process {
  readonly name: string;
  readonly host: SimulatedHost;
  readonly endpoint: Endpoint;
  /** When its latest pause ends. */
  resumesAtMs: number;
  /** Set for members. */
  kind?: MemberKind;
  isHeld: boolean;
  hasEnded: boolean;
}

export interface DeploymentPort {
  readonly world: SimulatedWorld;
  readonly setup: Setup;
  readonly dice: Dice;
  readonly history: History;
  readonly wire: Wire;
  readonly streams: Streams;
}

const OPERATOR = { by: "simulator" };

export class Deployment {
  /** Every process that was ever started. */
  readonly all: Process[] = [];
  /** The members that are meant to serve, oldest first. */
  readonly members: Process[] = [];
  /** Operations that a rule denies, each as "hop operation". */
  readonly denied = new Set<string>();
  readonly #port: DeploymentPort;
  readonly #current = new Map<Hop | CallerName, Process>();

  constructor(port: DeploymentPort) {
    this.#port = port;
  }

  get hops(): readonly Hop[] {
    return wayOf(this.#port.setup, "api").includes("shop.eu") ? ["shop", "shop.eu"] : ["shop"];
  }

  /** The latest process in this role. */
  process(role: Hop | CallerName): Process {
    const process = this.#current.get(role);
    if (process === undefined) throw new Error(`${role} was not started`);
    return process;
  }

  start(role: Hop | CallerName): void {
    const build = (here: Here): Endpoint => {
      if (role === "gateway") return createClient({ ...this.#common(here), root: "shop", name: role });
      const commands = this.#port.streams.commandsOf(() => process);
      if (role === "api") return createNode({ ...this.#common(here), path: this.#port.setup.api, commands });
      return this.#hop(role, here, commands);
    };
    const process: Process = this.#launch(role, build);
    this.#current.set(role, process);
  }

  startMember(kind: MemberKind): Process {
    const id = `m${this.all.length}`;
    const limits = {
      ...((kind === "serial" || kind === "narrow") && { concurrency: 1 }),
      ...(kind === "narrow" && { queueMax: 1 }),
    };
    const member: Process = this.#launch(id, (here) =>
      createNode({
        ...this.#common(here),
        ...limits,
        path: `${this.#port.setup.pool}.${id}`,
        commands: this.#commands(() => member, kind),
      }),
    );
    this.#port.history.note(`${member.name} starts: ${kind}`);
    member.kind = kind;
    this.members.push(member);
    return member;
  }

  /** Runs in a process, if and when that runs, after a random part of `withinMs`. */
  later({ host }: Process, withinMs: number, act: () => unknown): void {
    host.clock.setTimeout(() => void act(), withinMs * this.#port.dice.random());
  }

  hold(member: Process, forMs: number): void {
    const { endpoint, host } = member;
    const release = (): void => {
      member.isHeld = false;
      endpoint.call(endpoint.path, nodeOperations.release, OPERATOR).catch(() => {});
    };
    const held = ({ done }: { readonly done: boolean }): void => {
      if (!done) return;
      member.isHeld = true;
      host.clock.setTimeout(release, forMs);
    };
    this.later(member, 1, () => endpoint.call(endpoint.path, nodeOperations.hold, OPERATOR).then(held, () => {}));
  }

  #launch(role: string, build: (here: Here) => Endpoint): Process {
    const { world, wire, history } = this.#port;
    const name = `${role}#${this.all.length}`;
    const host = world.network.host(name, { wallSkewMs: role.startsWith("shop") ? 0 : this.#skewMs() });
    const endpoint = build({ transport: wire.tap(name, host.transport), clock: host.clock, random: host.random });
    const process: Process = { name, host, endpoint, resumesAtMs: 0, isHeld: false, hasEnded: false };
    endpoint.on("node.fenced", () => {});
    endpoint.on("node.ended", ({ reason }) => {
      process.hasEnded = true;
      history.note(`${name} ended: ${reason}`);
    });
    if (role !== "gateway") void (endpoint as Node).start();
    this.all.push(process);
    return process;
  }

  /** Tickets must not depend on the wall clocks of callers and members. */
  #skewMs(): number {
    return this.#port.dice.pick([0, -100_000, 100_000]);
  }

  #common(here: Here): Omit<NodeOptions, "path"> {
    const { detection, outcomesMax } = this.#port.setup;
    return { ...here, detection, outcomesMax, commandTimeoutMs: REQUEST_TIMEOUT_MS, shutdownTimeoutMs: 30_000 };
  }

  #hop(path: Hop, here: Here, commands: Commands): Node {
    const { setup, history } = this.#port;
    const hop = setup.hops[path];
    const authorize: NodeOptions["authorize"] = ({ caller, name }) => {
      const isAllowed = !this.denied.has(`${path} ${name}`);
      history.authorized(path, caller, name, isAllowed);
      return isAllowed;
    };
    const direct = setup.scenario === "plain" ? {} : { direct: true, ticketMs: setup.ticketMs };
    const spare = { afterFailures: 2, forMs: 500 };
    return createNode({
      ...this.#common(here),
      path,
      commands,
      children: setup.pool === `${path}.orders` ? [pool("orders", { ...direct, spare })] : [],
      ...(hasRule(hop) && { authorize }),
      ...(hop.kind === "cached" && { authorizeCacheMs: hop.authorizeCacheMs }),
    });
  }

  #commands(self: () => Process, kind: MemberKind): Commands {
    const { history, dice } = this.#port;
    let running = 0;
    const handle = async (n: number, { caller }: HandlerContext): Promise<string> => {
      const { name, host, isHeld } = self();
      if (isHeld) history.breaks("held", `${name} started call ${n}`);
      history.started(n, name, caller);
      running += 1;
      if (running > 1 && (kind === "serial" || kind === "narrow"))
        history.breaks("concurrency", `${name} started call ${n} beside another`);
      await new Promise<void>((resolve) => void host.clock.setTimeout(resolve, dice.pick([1, 10, 60])));
      running -= 1;
      if (kind === "failing") throw new Error("on purpose");
      return name;
    };
    return { reserve: handle, refund: handle, ...this.#port.streams.commandsOf(self) };
  }
}
