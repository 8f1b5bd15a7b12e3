/** The nodes of a simulated fleet: head office, a region, two sites with devices, and an autonomous cell in one site. */
import { parentPath } from "../../../src/tree/protocol/path.js";
import type { Dice } from "./dice.js";

export interface NodePlan {
  readonly path: string;
  /** The first two kinds run on a machine of their own. Their parent starts the others. */
  readonly kind: "autonomous" | "remote" | "childProcess" | "inProcess" | "pool";
  /** Whether the parent lists the node as a remote child. */
  readonly isDeclared: boolean;
  /** Where the node takes its own epoch from. Copies share a `database`, but each has its own `disk`. */
  readonly epochs: "clock" | "disk" | "database";
}

export function planFleet(dice: Dice): readonly NodePlan[] {
  const plan = (path: string, ...kinds: NodePlan["kind"][]): NodePlan => {
    const kind = dice.pick(kinds);
    const epochs = kind === "autonomous" ? dice.pick(["clock", "clock", "disk", "database"]) : "clock";
    return { path, kind, epochs, isDeclared: dice.chance(0.3) };
  };
  const cell = dice.pick(["hq.north.s1.cell", "hq.north.s1.till.cell"]);
  const pool = [
    plan("hq.north.s2.pool", "pool"),
    plan("hq.north.s2.pool.m1", "remote"),
    plan("hq.north.s2.pool.m2", "remote"),
  ];
  return [
    { ...plan("hq", "remote"), epochs: "database" },
    plan("hq.north", "autonomous", "remote", "childProcess", "inProcess"),
    plan("hq.north.s1", "autonomous"),
    plan("hq.north.s1.till", "childProcess", "inProcess"),
    plan("hq.north.s1.d1", "remote"),
    plan("hq.north.s1.d2", "remote"),
    plan(cell, "autonomous"),
    ...(dice.chance(0.6) ? [plan(`${cell}.d1`, "remote", "childProcess")] : []),
    plan("hq.north.s2", "autonomous"),
    ...(dice.chance(0.3) ? pool : [plan("hq.north.s2.d1", "remote")]),
  ];
}

export function childrenOf(plans: readonly NodePlan[], path: string): NodePlan[] {
  return plans.filter((plan) => parentPath(plan.path) === path);
}

export function hasOwnMachine({ kind }: NodePlan): boolean {
  return kind === "autonomous" || kind === "remote";
}

export function isWithin(path: string, top: string): boolean {
  return path === top || path.startsWith(`${top}.`);
}
