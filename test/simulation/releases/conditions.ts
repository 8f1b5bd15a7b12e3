/**
 * Draws the network and the storage that a program runs on. A _setback_ makes one of them worse, or takes a process
 * away, for part of the load.
 */
import type { Dice } from "../fleet/dice.js";
import { between, wholeBetween } from "./ranges.js";

export type Harm =
  | { readonly kind: "longer delay"; readonly delayMs: number }
  | { readonly kind: "lost messages"; readonly share: number }
  | { readonly kind: "slower commits"; readonly commitMs: number }
  | { readonly kind: "storage outage" }
  | { readonly kind: "server outage"; readonly processes: readonly string[] }
  | { readonly kind: "disconnect" | "pause" | "crash" | "deploy"; readonly process: string };

export type Setback = Harm & { readonly atMs: number; readonly forMs: number };

export interface Conditions {
  /** The shortest time that a message takes. Some take up to a fifth longer. */
  readonly delayMs: number;
  readonly commitMs: number;
  readonly slowLink: { readonly process: string; readonly bytesPerSecond: number } | null;
  readonly setbacks: readonly Setback[];
}

/** What the conditions must know of a program, so that they matter to it. */
export interface Demand {
  readonly forMs: number;
  readonly bytesPerSecond: number;
  /** How long the program waits for an answer. */
  readonly timeoutMs: number;
  /** The processes that may be behind a slow link, or be taken away. */
  readonly processes: readonly string[];
  readonly hasStorage: boolean;
}

/** 16 kbit/s. A slower link cannot carry the heartbeats. */
const BYTES_PER_SECOND_MIN = 2_000;
/** A longer delay or commit acts like an outage. */
const SLOWDOWN_MAX_MS = 2_000;

export function drawConditions(dice: Dice, demand: Demand): Conditions {
  return {
    delayMs: wholeBetween(dice, 1, 100),
    commitMs: demand.hasStorage ? wholeBetween(dice, 1, 50) : 0,
    slowLink: dice.chance(0.4) ? drawSlowLink(dice, demand) : null,
    setbacks: Array.from({ length: dice.pick([0, 1, 1, 2]) }, () => drawSetback(dice, demand)),
  };
}

/** Conditions without a slow link or a setback, under which a small change of a count or a time stands out. */
export function drawCalmConditions(dice: Dice, hasStorage: boolean): Conditions {
  const delayMs = wholeBetween(dice, 1, 100);
  return { delayMs, commitMs: hasStorage ? wholeBetween(dice, 1, 50) : 0, slowLink: null, setbacks: [] };
}

/** Calm conditions for two programs in three. */
export function drawMostlyCalmConditions(dice: Dice, demand: Demand): Conditions {
  return dice.chance(1 / 3) ? drawConditions(dice, demand) : drawCalmConditions(dice, demand.hasStorage);
}

/** The link carries from a fifth of what the program sends, to five times as much. */
function drawSlowLink(dice: Dice, demand: Demand): Conditions["slowLink"] {
  const bytesPerSecond = Math.round(demand.bytesPerSecond * between(dice, 0.2, 5));
  return { process: dice.pick(demand.processes), bytesPerSecond: Math.max(BYTES_PER_SECOND_MIN, bytesPerSecond) };
}

/** Half of the slowdowns last until the load ends. Outages always end by themselves. */
function drawSetback(dice: Dice, demand: Demand): Setback {
  const harm = drawHarm(dice, demand);
  const atMs = Math.round(demand.forMs * dice.random());
  const isLasting = (harm.kind === "longer delay" || harm.kind === "slower commits") && dice.chance(0.5);
  return { ...harm, atMs, forMs: isLasting ? demand.forMs - atMs : wholeBetween(dice, 200, 20_000) };
}

/** A slowdown takes a share of the program's timeout, from one that does not matter to one that leaves no time. */
function drawHarm(dice: Dice, { processes, hasStorage, timeoutMs }: Demand): Harm {
  const area = dice.pick(hasStorage ? ["network", "process", "storage"] : ["network", "process"]);
  if (area === "process")
    return { kind: dice.pick(["disconnect", "pause", "crash", "deploy"]), process: dice.pick(processes) };
  const isSlowdown = dice.chance(0.7);
  const shareMs = (): number => Math.min(SLOWDOWN_MAX_MS, Math.round(timeoutMs * between(dice, 0.02, 0.5)));
  if (area === "storage")
    return isSlowdown ? { kind: "slower commits", commitMs: shareMs() } : { kind: "storage outage" };
  if (isSlowdown) return { kind: "longer delay", delayMs: shareMs() };
  return { kind: "lost messages", share: wholeBetween(dice, 1, 20) / 100 };
}
