/** What a seed decides before its run: the scenario, the shape of the tree, and the rules and releases of its nodes. */
import type { Random } from "../../../src/base/time/clock.js";

const SCENARIOS = [
  "faults",
  "deploys",
  "faults",
  "rootOutage",
  "faults",
  "steady",
  "deploys",
  "revocation",
  "overload",
  "rootOutage",
] as const;
export type Scenario = (typeof SCENARIOS)[number] | "plain";

/** The nodes that calls can pass on their way to the pool. */
export type Hop = "shop" | "shop.eu";
export type CallerName = "gateway" | "api";
export const CALLERS: readonly CallerName[] = ["gateway", "api"];

/** The timeout of a call without one of its own, such as a ticket request. */
export const REQUEST_TIMEOUT_MS = 3_000;

export interface HopSetup {
  /** `cached`: it has an `authorize` rule and `authorizeCacheMs`. `strict`: only the rule. */
  readonly kind: "open" | "cached" | "strict";
  readonly authorizeCacheMs: number;
}

export interface Setup {
  readonly scenario: Scenario;
  readonly pool: "shop.orders" | "shop.eu.orders";
  /** The path of the caller that is a node. The other caller is a client. */
  readonly api: "shop.api" | "shop.eu.api";
  readonly hops: Readonly<Record<Hop, HopSetup>>;
  readonly ticketMs: number;
  readonly detection: "patient" | "fast";
  readonly outcomesMax: number;
}

export class Dice {
  readonly random: Random;

  constructor(random: Random) {
    this.random = random;
  }

  pick<const Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.random() * items.length)] as Item;
  }

  chance(probability: number): boolean {
    return this.random() < probability;
  }
}

export function drawSetup(seed: number, dice: Dice): Setup {
  const scenario = seed % 41 === 0 ? "plain" : (SCENARIOS[seed % SCENARIOS.length] ?? "faults");
  const pool = dice.pick(["shop.orders", "shop.orders", "shop.eu.orders"]);
  const hop = (): HopSetup => {
    const kinds: HopSetup["kind"][] = scenario === "revocation" ? ["cached"] : ["open", "open", "cached", "cached"];
    if (dice.chance(0.4)) kinds.push("strict", "strict");
    return { kind: dice.pick(kinds), authorizeCacheMs: dice.pick([3_000, 9_000, 120_000]) };
  };
  return {
    scenario,
    pool,
    api: dice.pick(["shop.api", "shop.api", "shop.eu.api"]),
    hops: { shop: hop(), "shop.eu": hop() },
    ticketMs: dice.pick(scenario === "revocation" ? [3_000, 6_000, 60_000] : [6_000, 6_000, 21_000, 60_000]),
    detection: scenario === "faults" ? dice.pick(["patient", "fast"]) : "patient",
    outcomesMax: dice.pick([2, 2, 10_000]),
  };
}

/** The nodes between a caller and the pool. */
export function wayOf({ pool, api }: Setup, caller: CallerName): readonly Hop[] {
  const isPoolBelow = pool === "shop.eu.orders";
  const isCallerBelow = caller === "api" && api === "shop.eu.api";
  if (isPoolBelow && isCallerBelow) return ["shop.eu"];
  return isPoolBelow || isCallerBelow ? ["shop", "shop.eu"] : ["shop"];
}

export function mayGoDirect(setup: Setup, caller: CallerName): boolean {
  const kinds = wayOf(setup, caller).map((hop) => setup.hops[hop].kind);
  return setup.scenario !== "plain" && kinds.every((kind) => kind === "open" || kind === "cached");
}

/** How long this caller's tickets last, milliseconds. */
export function lifetimeMsOf(setup: Setup, caller: CallerName): number {
  const rules = wayOf(setup, caller).flatMap((hop) => (setup.hops[hop].kind === "cached" ? [setup.hops[hop]] : []));
  return Math.min(setup.ticketMs, ...rules.map(({ authorizeCacheMs }) => authorizeCacheMs));
}

export function hasRule({ kind }: HopSetup): boolean {
  return kind === "cached" || kind === "strict";
}
