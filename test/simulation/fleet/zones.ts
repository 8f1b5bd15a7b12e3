/** Divides a fleet's machines into three zones, whose links are cut and repaired one by one. */
import type { SimulatedNetwork } from "../../../src/testing/world/simulated-network.js";
import type { History } from "./history.js";

export type Zone = "hub" | "east" | "west";
export type ZoneLink = `${Zone}-${Zone}`;

export const ZONE_LINKS: readonly ZoneLink[] = ["hub-east", "hub-west", "east-west"];

export class Zones {
  readonly #network: SimulatedNetwork;
  readonly #history: History;
  readonly #zones = new Map<string, Zone>();
  readonly #cuts = new Set<ZoneLink>(ZONE_LINKS);

  constructor(network: SimulatedNetwork, history: History) {
    this.#network = network;
    this.#history = history;
  }

  move(machine: string, zone: Zone): void {
    this.#history.note(`${machine} is in zone ${zone}`);
    this.#zones.set(machine, zone);
    this.#apply();
  }

  repair(link: ZoneLink): void {
    this.#history.note(`link ${link} is repaired`);
    this.#cuts.delete(link);
    this.#apply();
  }

  /** Moves every machine to the hub, and cuts the empty zones off again. */
  reunite(): void {
    this.#history.note("all machines are connected");
    for (const machine of this.#zones.keys()) this.#zones.set(machine, "hub");
    for (const link of ZONE_LINKS) this.#cuts.add(link);
    this.#apply();
  }

  areConnected(one: string, other: string): boolean {
    const a = this.#zones.get(one) ?? "hub";
    const b = this.#zones.get(other) ?? "hub";
    return a === b || !(this.#cuts.has(`${a}-${b}`) || this.#cuts.has(`${b}-${a}`));
  }

  #apply(): void {
    const machines = [...this.#zones.keys()];
    this.#network.heal();
    for (const machine of machines) {
      const unreachable = machines.filter((other) => !this.areConnected(machine, other));
      this.#network.cut([machine], unreachable);
    }
  }
}
