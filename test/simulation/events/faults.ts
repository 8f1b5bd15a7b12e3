/** Injects the planned faults, and ends each after its time. */
import type { SimulatedWorld } from "../../../src/testing/index.js";
import { type Fault, type Plan, SINGLETON } from "./plan.js";
import type { Recorder } from "./recorder.js";
import type { EventTree, Process } from "./tree.js";
import type { Disturbance } from "./truth.js";

const DROP_MAX = 0.25;
const DELAY_MAX_MS = 150;
const VALIDATION_MAX_MS = 250;

export class Faults {
  readonly #plan: Plan;
  readonly #world: SimulatedWorld;
  readonly #tree: EventTree;
  readonly #recorder: Recorder;
  readonly #active = new Set<Fault>();

  constructor(plan: Plan, world: SimulatedWorld, tree: EventTree, recorder: Recorder) {
    this.#plan = plan;
    this.#world = world;
    this.#tree = tree;
    this.#recorder = recorder;
  }

  inject(fault: Fault): void {
    const { kind, victims, forMs } = fault;
    this.#recorder.note(`${[kind, ...victims].join(" ")} for ${forMs} ms`);
    if (kind === "move") return this.#moveSingleton(forMs);
    if (kind !== "kill" && kind !== "stop") return this.#disturb(fault, kind);
    for (const name of victims) end(this.#tree.process(name), kind, forMs);
  }

  /** The singleton's replica stands by again after `forMs`. If the other one does not stand by, it runs nowhere meanwhile. */
  #moveSingleton(forMs: number): void {
    const life = this.#recorder.truth.lives.find((each) => each.place === SINGLETON && each.end === null);
    if (life === undefined) return;
    const { host, node } = this.#tree.process(life.process);
    const standBy = (): void => void node.restartChild("feed").catch(() => {});
    const move = async (): Promise<void> => {
      await node.terminateChild("feed");
      host.clock.setTimeout(standBy, forMs);
    };
    host.clock.defer(() => void move().catch(() => {}));
  }

  #disturb(fault: Fault, kind: Disturbance["kind"]): void {
    const { clock } = this.#world;
    const { victims, forMs } = fault;
    const host = kind === "stall" || kind === "outage" ? this.#tree.process(victims[0] ?? "").host : null;
    if (host?.isAlive === false) return;
    const disturbance: Disturbance = { kind, victims, fromMs: clock.now(), untilMs: Infinity };
    const finish = (): void => {
      if (!this.#active.delete(fault)) return;
      disturbance.untilMs = clock.now();
      this.#recorder.note(`${[kind, ...victims].join(" ")} is over`);
      this.#applyActive();
    };
    this.#recorder.truth.disturbances.push(disturbance);
    this.#active.add(fault);
    this.#applyActive();
    clock.setTimeout(finish, forMs);
    host?.onKilled(finish);
  }

  /** Disturbances overlap, so the end of one must leave the others in force. */
  #applyActive(): void {
    this.#applyToProcesses();
    this.#applyToNetwork();
    this.#tree.validationMs.clear();
    for (const { victims, severity } of this.#activeOf("slowReceiver"))
      for (const place of victims) this.#tree.validationMs.set(place, 20 + severity * VALIDATION_MAX_MS);
  }

  #applyToProcesses(): void {
    for (const name of this.#plan.processes) {
      const { host } = this.#tree.process(name);
      const suffers = (kind: Fault["kind"]): boolean =>
        this.#activeOf(kind).some(({ victims }) => victims.includes(name));
      if (suffers("stall")) host.pause();
      else host.resume();
      if (suffers("outage")) host.disconnect();
      else host.reconnect();
    }
  }

  #applyToNetwork(): void {
    const { network } = this.#world;
    network.heal();
    for (const { victims } of this.#activeOf("partition"))
      network.partition(
        victims,
        this.#plan.processes.filter((name) => !victims.includes(name)),
      );
    const [lossy] = this.#activeOf("lossyLine");
    const [slow] = this.#activeOf("slowLine");
    const delayMs = 20 + (slow?.severity ?? 0) * DELAY_MAX_MS;
    network.setFaults({
      ...(lossy && { drop: lossy.severity * DROP_MAX, duplicate: 0.1, reorder: true, maxDelayMs: 30 }),
      ...(slow && { minDelayMs: delayMs, maxDelayMs: delayMs + 10 }),
    });
  }

  #activeOf(kind: Fault["kind"]): Fault[] {
    return [...this.#active].filter((fault) => fault.kind === kind);
  }
}

/** A stalled process stops when it continues. */
function end(process: Process, kind: "kill" | "stop", downMs: number): void {
  const { host, node } = process;
  if (!host.isAlive) return;
  process.downMs = downMs;
  if (kind === "kill") host.kill();
  else host.clock.defer(() => void node.stop());
}
