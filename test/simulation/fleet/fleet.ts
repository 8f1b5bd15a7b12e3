/**
 * The machines and processes of a simulated fleet.
 *
 * A machine restarts an ordinary node that has ended, as systemd would. It never restarts an autonomous node, because
 * that would hide a verdict that has ended both copies.
 */
import { type ChildSpec, createNode, type EpochStore, type Node, pool } from "../../../src/index.js";
import { SimulatedClock } from "../../../src/testing/world/simulated-clock.js";
import type { SimulatedHost } from "../../../src/testing/world/simulated-host.js";
import { SimulatedNetwork } from "../../../src/testing/world/simulated-network.js";
import { lastToken, parentPath } from "../../../src/tree/protocol/path.js";
import { exitOfEnd } from "../../../src/tree/supervision/exit.js";
import type { ChildExit, StartedChild } from "../../../src/tree/supervision/starter.js";
import { sparedNow, whileSparing } from "../../../src/tree/supervision/supervisor-stop.js";
import { Dice } from "./dice.js";
import { History } from "./history.js";
import { childrenOf, hasOwnMachine, isWithin, type NodePlan, planFleet } from "./plan.js";
import { type Zone, Zones } from "./zones.js";

export const PAYLOAD_BYTES_MAX = 65_536;
const RESTART_MS = 1_000;
const DAY_MS = 86_400_000;

export interface Machine {
  readonly name: string;
  readonly plan: NodePlan;
  readonly disk: EpochStore;
}

/** One start of a node. */
export interface Member {
  readonly name: string;
  readonly plan: NodePlan;
  readonly machine: Machine;
  readonly host: SimulatedHost;
  readonly node: Node;
  /** Whether the scenario has asked for its end. */
  isDismissed: boolean;
}

export function isRunning({ host, node }: Member): boolean {
  return host.isAlive && node.health.live;
}

export class Fleet {
  readonly clock = new SimulatedClock();
  readonly history = new History(this.clock);
  readonly dice: Dice;
  readonly network: SimulatedNetwork;
  readonly zones: Zones;
  readonly plans: readonly NodePlan[];
  readonly members: Member[] = [];
  /** Each is called with every new member, before its node starts. */
  readonly observers: ((member: Member) => void)[] = [];
  readonly #machines: Machine[] = [];
  readonly #database = countingStore();
  readonly #hasWrongClocks: boolean;

  constructor(seed: number) {
    this.dice = new Dice(seed * 2);
    const { random } = new Dice(seed * 2 + 1);
    this.network = new SimulatedNetwork({ clock: this.clock, random, maxPayloadBytes: PAYLOAD_BYTES_MAX });
    this.zones = new Zones(this.network, this.history);
    this.plans = planFleet(this.dice);
    this.#hasWrongClocks = this.dice.chance(0.6);
  }

  /** The running members of a subtree. */
  within(top: string): Member[] {
    return this.members.filter((member) => isWithin(member.plan.path, top) && isRunning(member));
  }

  /** The running members at one path. */
  at(path: string | null): Member[] {
    return this.members.filter((member) => member.plan.path === path && isRunning(member));
  }

  /** Undefined for the root, for a pool's members, and while the parent is down. */
  parentOf({ plan }: Member): Member | undefined {
    return this.at(parentPath(plan.path))[0];
  }

  machinesWithin(top: string): Machine[] {
    return this.#machines.filter(({ plan }) => isWithin(plan.path, top));
  }

  /** Adds a machine, and boots it. */
  install(plan: NodePlan, zone: Zone): Member {
    const machine = { name: `${plan.path}/${this.#machines.length}`, plan, disk: countingStore() };
    this.#machines.push(machine);
    this.zones.move(machine.name, zone);
    return this.boot(machine);
  }

  boot(machine: Machine): Member {
    const member = this.#spawn(machine.plan, machine);
    member.host.onKilled(() => {
      if (machine.plan.kind === "autonomous" || member.isDismissed) return;
      this.clock.setTimeout(() => this.boot(machine), RESTART_MS);
    });
    return member;
  }

  /** Starts a process that exits when its node has ended. It has the machine's name, so it shares the machine's cuts. */
  #spawn(plan: NodePlan, machine: Machine): Member {
    const wallSkewMs = this.#hasWrongClocks ? this.dice.pick([-1, 1]) * this.dice.durationMs(DAY_MS) : 0;
    const host = this.network.host(machine.name, { wallSkewMs });
    const member = this.#create(plan, machine, host);
    void member.node.start();
    void member.node.ended.then(() => host.clock.setTimeout(() => host.kill(), 1));
    return member;
  }

  #create(plan: NodePlan, machine: Machine, host: SimulatedHost): Member {
    const { path, kind, epochs } = plan;
    const { transport, clock, random } = host;
    const node: Node = createNode({
      path,
      transport,
      clock,
      random,
      logger: "silent",
      autonomous: kind === "autonomous",
      children: childrenOf(this.plans, path).flatMap((child) => this.#specsOf(child, machine, host)),
      commands: { syncVersion: () => node.synced?.version ?? 0 },
      ...(epochs !== "clock" && { epochStore: epochs === "disk" ? machine.disk : this.#database }),
    });
    const member = { name: `${path}#${this.members.length}`, plan, machine, host, node, isDismissed: false };
    this.members.push(member);
    this.#record(member);
    for (const observe of this.observers) observe(member);
    return member;
  }

  #record({ name, node, plan, machine }: Member): void {
    const note = (event: string): void => this.history.note(`${name} ${event}`.replaceAll(/\b0+(?=\d)/g, ""));
    note(`starts on ${machine.name} (${plan.kind}, ${plan.epochs})`);
    node.on("state.changed", ({ state, reasons, failure }) =>
      note(`[${node.epoch}] is ${state} ${failure ?? reasons.join()}`),
    );
    node.on("child.changed", ({ id, state, epoch }) => note(`sees ${id} [${epoch}] ${state}`));
    node.on("node.fenced", ({ error }) => note(`[${node.epoch}] is fenced: ${error.message}`));
    node.on("node.ended", ({ reason }) => note(`has ended: ${reason}`));
  }

  #specsOf(plan: NodePlan, machine: Machine, supervisor: SimulatedHost): ChildSpec[] {
    const id = lastToken(plan.path);
    if (hasOwnMachine(plan)) return plan.isDeclared ? [{ id, remote: true }] : [];
    if (plan.kind === "pool") return [pool(id)];
    if (plan.kind === "inProcess") return [{ id, start: () => this.#create(plan, machine, supervisor).node }];
    return [{ id, start: { start: async () => supervised(this.#spawn(plan, machine), supervisor) } }];
  }
}

/** Ties a process to its supervisor's, as `childProcess` and `runChild` do. */
export function supervised({ node, host }: Pick<Member, "node" | "host">, supervisor: SimulatedHost): StartedChild {
  const stop = (timeoutMs: number): void => {
    const spared = sparedNow();
    host.clock.setTimeout(() => void whileSparing(spared, () => node.shutdownTree({ timeoutMs })), 1);
  };
  let exit: ChildExit = { kind: "failed", reason: "SIGKILL" };
  node.on("node.ended", ({ reason }) => {
    exit = exitOfEnd(reason, { failure: node.status.failure });
  });
  supervisor.onKilled(() => whileSparing("unsupervised", () => stop(1_000)));
  const exited = new Promise<ChildExit>((resolve) => {
    host.onKilled(() => void supervisor.clock.setTimeout(() => resolve(exit), 5));
  });
  return { exited, stop, kill: () => host.kill() };
}

function countingStore(): EpochStore {
  const latest = new Map<string, number>();
  return {
    next: (path, atLeast) => {
      const epoch = Math.max(atLeast, (latest.get(path) ?? 0) + 1);
      latest.set(path, epoch);
      return epoch;
    },
  };
}
