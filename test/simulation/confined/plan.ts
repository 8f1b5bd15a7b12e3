/**
 * The tree and the grants of one seed, and the judge's own model of a grant.
 *
 *     hq ── york                   hq hosts the services, and confines york and north
 *        └─ north ── hull          north confines its sites
 *
 * The faulty child `leeds` and its neighbour `leeds2` stand below hq or below north. The neighbour's names begin with the
 * faulty child's, so that a comparison which forgets a separator shows.
 */
import type { Dice } from "../fleet/dice.js";

export const ROOT = "hq";
export const REGION = "hq.north";
/** The only node that sites may call. */
export const CALLABLE = "hq.york";
export const LEASE_MS = 6_000;
export const BYTES_MAX = 6_000;
/** Marks the values and names that the faulty child must never receive. */
export const SECRET = "SECRET";

const LISTS = ["owns", "reads", "creates", "works", "calls", "requests"] as const;
type List = (typeof LISTS)[number];

export interface Grant extends Readonly<Partial<Record<List, readonly string[]>>> {
  readonly itemsMax?: number;
  readonly bytesMax?: number;
  readonly callsMax?: number;
}

export const EVERYTHING: Grant = Object.fromEntries(LISTS.map((list) => [list, ["*"]]));

export interface Plan {
  readonly parent: typeof ROOT | typeof REGION;
  /** Whether the root trusts the region, so that only the region's grants apply below it. */
  readonly isRegionTrusted: boolean;
  readonly isAutonomous: boolean;
  /** Whether the faulty child confines its own child, with a grant of everything. */
  readonly grantsEverything: boolean;
  readonly itemsMax: number;
  /** How far the faulty child's wall clock is ahead. */
  readonly wallSkewMs: number;
  readonly clockRate: number;
}

export function drawPlan(dice: Dice): Plan {
  return {
    parent: dice.pick([ROOT, REGION, REGION]),
    isRegionTrusted: dice.chance(0.25),
    isAutonomous: dice.chance(0.5),
    grantsEverything: dice.chance(0.5),
    itemsMax: dice.pick([5, 6, 8]),
    wallSkewMs: drawSkewMs(dice),
    clockRate: dice.pick([1, 0.99, 1.01]),
  };
}

export function drawSkewMs(dice: Dice): number {
  return dice.pick([-1, 1]) * dice.durationMs(365 * 86_400_000);
}

/** What a site gets from its parent. A site's `audit` names are granted only here, and not to the region. */
export function siteGrant(id: string, { itemsMax }: Plan): Grant {
  return {
    owns: [`sites/${id}/*`, `flags/${id}`, `audit/${id}/*`],
    reads: ["prices/*", "motd", "audit/all"],
    creates: ["sale", `report/${id}`, "audit"],
    works: ["refund", `print/${id}`, "audit"],
    calls: [CALLABLE],
    requests: ["stock", "audit"],
    ...(id === "leeds" && { itemsMax, bytesMax: BYTES_MAX, callsMax: 4 }),
  };
}

/** What the region gets for these sites. Its `region` names are granted to none of them. */
export function regionGrant(ids: readonly string[]): Grant {
  return {
    owns: ["region/*", ...ids.flatMap((id) => [`sites/${id}/*`, `flags/${id}`])],
    reads: ["prices/*", "motd"],
    creates: ["sale", "report/*", "region"],
    works: ["refund", "region", ...ids.map((id) => `print/${id}`)],
    calls: [CALLABLE],
    requests: ["stock", "region"],
    callsMax: 12,
  };
}

/** Says what the faulty child may do. It shares no code with the product. */
export class GrantModel {
  readonly #grants: readonly Grant[];

  constructor(plan: Plan) {
    const isNested = plan.parent === REGION && !plan.isRegionTrusted;
    this.#grants = [siteGrant("leeds", plan), ...(isNested ? [regionGrant(["leeds", "leeds2", "hull"])] : [])];
  }

  /** Whether each grant on the way to the root has the name in one of these lists. */
  allows(name: string, ...lists: readonly List[]): boolean {
    return this.#grants.every((grant) =>
      lists.some((list) => grant[list]?.some((pattern) => new RegExp(`^${pattern.replace(/\*$/, ".*")}$`).test(name))),
    );
  }

  /** No grant has a name with a tilde, so such a name stands for all that begin with the prefix. */
  allowsPrefix(prefix: string, ...lists: readonly List[]): boolean {
    return this.allows(`${prefix}~`, ...lists);
  }
}
