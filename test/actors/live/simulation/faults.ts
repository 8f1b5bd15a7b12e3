/** Injects the faults of a run, and records whom each one concerns. */
import type { Fleet, Member, Stage } from "./fleet.js";
import type { Fault } from "./history.js";

const KINDS = [
  "kill",
  "kill",
  "stop",
  "stop",
  "pause",
  "disconnect",
  "isolate",
  "hold",
  "cut",
  "loss",
  "outage",
] as const;
/** Lengths of a fault, as multiples of `failoverMs`. */
const LENGTHS = [0.1, 0.5, 1.2, 2];

export class Faults {
  readonly #stage: Stage;
  readonly #fleet: Fleet;

  constructor(stage: Stage, fleet: Fleet) {
    this.#stage = stage;
    this.#fleet = fleet;
  }

  inject(): void {
    const { dice, history, world } = this.#stage;
    const open = history.faults.filter(({ toMs }) => toMs === Infinity);
    const free = this.#fleet.serving.filter(({ name }) => !open.some(({ replicas }) => replicas.includes(name)));
    const kind = dice.pick(KINDS);
    const isSameOpen = open.some((fault) => fault.kind === kind || (usesCuts(kind) && usesCuts(fault.kind)));
    if (free.length < 2 || isSameOpen) return;
    const victim = (dice.chance(0.4) ? free.find(({ app }) => app.isRoot) : undefined) ?? dice.pick(free);
    const other = dice.pick(free.filter((member) => member !== victim));
    const hit = { outage: [], loss: this.#fleet.all, cut: [victim, other] }[kind as string] ?? [victim];
    const replicas = hit.map(({ name }) => name);
    const hitsRoot = hit.some(({ app, host }) => host.isAlive && app.isRoot);
    const fault: Fault = { kind, replicas, fromMs: history.now(), toMs: Infinity, hitsRoot };
    const forMs = dice.pick(LENGTHS) * history.setup.failoverMs;
    const end = (): void => {
      fault.toMs = history.now();
      history.note(`the ${kind} of ${replicas.join()} is over`);
    };
    history.faults.push(fault);
    history.note(`FAULT ${kind} of ${replicas.join()}${hitsRoot ? ", with the root" : ""}`);
    if (kind === "kill" || kind === "stop") return this.#replace(victim, kind, end);
    const undo = this.#disturb(kind, victim, other, forMs);
    world.clock.setTimeout(() => {
      undo();
      end();
    }, forMs);
  }

  jumpClock(): void {
    const { dice, history } = this.#stage;
    const { name, host } = dice.pick(this.#fleet.all);
    const byMs = dice.pick([-3_000, 3_000]);
    history.note(`the clock of ${name} jumps by ${byMs} ms`);
    host.jumpClock(byMs);
  }

  #replace(victim: Member, kind: "kill" | "stop", end: () => void): void {
    const { dice, world } = this.#stage;
    const exit = (): void => {
      this.#fleet.kill(victim);
      end();
    };
    victim.state = "ending";
    if (kind === "kill") exit();
    else void victim.app.stop().then(exit);
    world.clock.setTimeout(() => this.#fleet.add(), dice.pick([0, 300, 2_000]));
  }

  /** Returns the function that ends the fault. */
  #disturb(kind: Fault["kind"], { name, host }: Member, other: Member, forMs: number): () => void {
    const { network, clock } = this.#stage.world;
    const { faults } = network;
    switch (kind) {
      case "pause":
        host.pause();
        return () => host.resume();
      case "disconnect":
        host.disconnect();
        return () => host.reconnect();
      case "hold":
        return network.hold(name);
      case "loss":
        network.setFaults({ ...faults, drop: 0.2, maxDelayMs: 200 });
        return () => network.setFaults(faults);
      case "cut":
        network.cut([name], [other.name]);
        return () => network.heal();
      case "isolate":
        network.partition(
          [name],
          this.#fleet.all.map((member) => member.name),
        );
        this.#fleet.isolated = name;
        return () => {
          this.#fleet.isolated = null;
          network.heal();
        };
      default:
        this.#fleet.storage.cutUntilMs = clock.now() + forMs;
        return () => {};
    }
  }
}

function usesCuts(kind: Fault["kind"]): boolean {
  return kind === "cut" || kind === "isolate";
}
