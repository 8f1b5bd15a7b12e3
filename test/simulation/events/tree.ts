/** Runs the planned tree in simulated processes, and starts a process again when it has ended, as systemd would. */
import type { AnyStateMachine } from "xstate";
import { createNode, type Logger, type Node, pool } from "../../../src/index.js";
import type { SimulatedHost, SimulatedWorld } from "../../../src/testing/index.js";
import { createItemMachine, type Item, type Order } from "./machine.js";
import { type Plan, type PlannedPlace, ROOT, SINGLETON } from "./plan.js";
import type { Recorder } from "./recorder.js";
import { Replicas } from "./replicas.js";
import { type Life, parentOf } from "./truth.js";

type TreeOptions = Parameters<typeof createNode>[0];
type Child = NonNullable<TreeOptions["children"]>[number];

/** One start of a process. */
interface Boot {
  readonly name: string;
  /** Unique in the run. It is the id of a pool's member or a replica. */
  readonly id: string;
  readonly host: SimulatedHost;
  readonly logger: Logger;
  readonly machine: AnyStateMachine;
}

export interface Process {
  readonly host: SimulatedHost;
  /** Its highest node, or that of its replica. */
  readonly node: Node;
  /** How long it stays down after its end. */
  downMs: number;
}

interface RunningMachine {
  readonly life: Life;
  readonly host: SimulatedHost;
  readonly send: (order: Order) => void;
}

const RESTART_MS = 1_000;
/** A parent that failed for its missing children would turn each fault into a fault of all its routes. */
const THRESHOLDS = { failed: { count: Number.MAX_SAFE_INTEGER } };

export class EventTree {
  /** How long the schema of a place takes for an event, while that place is slow. */
  readonly validationMs = new Map<string, number>();
  readonly #plan: Plan;
  readonly #world: SimulatedWorld;
  readonly #recorder: Recorder;
  readonly #replicas: Replicas;
  readonly #processes = new Map<string, Process>();
  readonly #machines = new Set<RunningMachine>();
  #bootCount = 0;

  constructor(plan: Plan, world: SimulatedWorld, recorder: Recorder) {
    this.#plan = plan;
    this.#world = world;
    this.#recorder = recorder;
    this.#replicas = new Replicas(world);
    for (const name of plan.processes) this.#boot(name);
  }

  /** The latest start of a process. It may be dead. */
  process(name: string): Process {
    return this.#processes.get(name) as Process;
  }

  /** Gives the order to each machine at the flow's source whose process is not stalled. */
  order(order: Order): void {
    for (const { life, host, send } of this.#machines)
      if (life.place === order.flow.from && host.isAlive && !host.isPaused) send(order);
  }

  #boot(name: string): void {
    const host = this.#world.network.host(name);
    const logger = this.#recorder.loggerOf(name, () => host.isAlive);
    const boot = { name, id: `${name}-${++this.#bootCount}`, host, logger, machine: this.#machineIn(name, host) };
    const hasSingleton = this.#plan.places.some(({ path }) => path === SINGLETON);
    const isReplica = name.startsWith("replica") || (hasSingleton && name === "root");
    const { node, ended } = isReplica ? this.#startReplica(boot) : this.#startNode(boot);
    const process: Process = { host, node, downMs: RESTART_MS };
    this.#processes.set(name, process);
    void ended.then(() => host.clock.setTimeout(() => host.kill(), 1));
    host.onKilled(() => {
      this.#recorder.killed(name);
      this.#world.clock.setTimeout(() => this.#boot(name), process.downMs);
    });
  }

  #startNode(boot: Boot): { readonly node: Node; readonly ended: Promise<unknown> } {
    const place = this.#plan.places.find(({ processes }) => processes.includes(boot.name)) as PlannedPlace;
    const node = this.#createNode(place, boot);
    node.start().catch(() => {});
    return { node, ended: node.ended };
  }

  /** The process `root` is the only replica that can be the root, and the only one that cannot run the singleton. */
  #startReplica(boot: Boot): { readonly node: Node; readonly ended: Promise<unknown> } {
    const { name, id, host, logger, machine } = boot;
    const shared = { random: host.random, commandTimeoutMs: this.#plan.commandTimeoutMs, authorize: () => true };
    const feed = { id: "feed", singleton: true, machine, machineOptions: this.#schemaOf([SINGLETON], host) };
    const remote = this.#childrenOf(ROOT).filter(({ starter }) => starter === "process");
    const root = {
      ...shared,
      children: remote.map(({ path }) => ({ id: idOf(path) })),
      extend: (node: Node) => void this.#recorder.lifeOf(node, name),
    };
    return this.#replicas.start(host, id, {
      name: ROOT,
      logger,
      canBeRoot: name === "root",
      children: name === "root" ? [] : [feed, { id: "desk", machine }],
      parts: { node: shared, root },
    });
  }

  #createNode(place: PlannedPlace, boot: Boot): Node {
    const { transport, clock, random } = boot.host;
    const children = this.#childrenOf(place.path);
    const listed = children.filter(({ starter }) => starter === "list").map(({ path }) => path);
    const node = createNode({
      path: place.kind === "pool" ? `${place.path}.${boot.id}` : place.path,
      transport,
      clock,
      random,
      logger: boot.logger,
      commandTimeoutMs: this.#plan.commandTimeoutMs,
      thresholds: THRESHOLDS,
      children: children.filter(({ starter }) => starter !== "list").map((child) => this.#specOf(child, boot)),
      ...(place.kind !== "relay" && this.#machineOptionsOf(place, listed, boot)),
    } as TreeOptions);
    this.#recorder.lifeOf(node, boot.name);
    return node;
  }

  #machineOptionsOf({ path }: PlannedPlace, listed: readonly string[], { host, machine }: Boot): object {
    const machineOptions = this.#schemaOf([path], host);
    if (listed.length === 0) return { machine, machineOptions };
    const list = listed.map((child) => ({ id: idOf(child) }));
    const template = { machine, machineOptions: this.#schemaOf(listed, host) };
    return { machine, machineOptions: { ...machineOptions, children: () => list }, supervision: { template } };
  }

  #specOf(place: PlannedPlace, boot: Boot): Child {
    const id = idOf(place.path);
    if (place.kind === "pool") return pool(id);
    if (place.starter === "process") return { id, remote: true };
    const isLeafMachine = place.kind === "machine" && this.#childrenOf(place.path).length === 0;
    if (isLeafMachine) return { id, machine: boot.machine, machineOptions: this.#schemaOf([place.path], boot.host) };
    return { id, start: () => this.#createNode(place, boot) };
  }

  #childrenOf(parent: string): PlannedPlace[] {
    return this.#plan.places.filter(({ path }) => parentOf(path) === parent);
  }

  /** Returns the option `events`, if one of the places has a schema. */
  #schemaOf(paths: readonly string[], { clock }: SimulatedHost): object {
    if (!paths.some((path) => this.#plan.validating.includes(path))) return {};
    const validate = async (value: Item): Promise<{ readonly value: Item }> => {
      const delayMs = this.validationMs.get(value.to);
      if (delayMs !== undefined) await new Promise<void>((resolve) => void clock.setTimeout(resolve, delayMs));
      return { value };
    };
    return { events: { "~standard": { version: 1, vendor: "simulation", validate } } };
  }

  #machineIn(process: string, host: SimulatedHost): AnyStateMachine {
    const recorder = this.#recorder;
    return createItemMachine({
      started: (node, send) => {
        const running = { life: recorder.lifeOf(node, process), host, send };
        this.#machines.add(running);
        return () => void this.#machines.delete(running);
      },
      sends: (node, target) => recorder.sends(recorder.lifeOf(node, process), target),
      applied: (node, id) => {
        if (host.isAlive) recorder.applied(recorder.lifeOf(node, process), id);
      },
    });
  }
}

function idOf(path: string): string {
  return path.slice(path.lastIndexOf(".") + 1);
}
