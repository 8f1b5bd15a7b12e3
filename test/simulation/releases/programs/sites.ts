/**
 * Draws programs that combine a node's options with setbacks. A _site_ is a supervisor in a process below the root. Its
 * _workers_ run in its thread or in processes of their own. They get documents and calls, and another process watches them.
 */
import type { NodeOptions } from "../../../../src/index.js";
import type { Dice } from "../../fleet/dice.js";
import { type Conditions, drawCalmConditions, type Harm, type Setback } from "../conditions.js";
import { drawLoad, type Load } from "../load.js";
import { between, wholeBetween } from "../ranges.js";

export interface Worker {
  readonly path: string;
  readonly hasProcess: boolean;
}

/** A successor starts at the site's path, while the site's process is frozen or cut off. That process returns later. */
export interface Replacement {
  readonly atMs: number;
  readonly returnAtMs: number;
}

type Detection = NonNullable<NodeOptions["detection"]>;

export interface SitesProgram {
  readonly kind: "sites";
  readonly workers: readonly Worker[];
  /** Of every node. */
  readonly treeOptions: Pick<NodeOptions, "detection" | "backoff">;
  readonly siteOptions: Pick<NodeOptions, "onOrphaned" | "queueMax">;
  /** Whether the nodes below the site have its options too. */
  readonly sharesOptions: boolean;
  /** How often the site publishes a document and calls each worker. With null, it only publishes one at its start. */
  readonly tickMs: number | null;
  /** The process that makes the load's calls. The workers get them in turn. */
  readonly caller: "root" | "web" | "site";
  readonly handlerMs: number;
  readonly timeoutMs: number;
  readonly load: Load;
  /** Of the watchers. */
  readonly silenceMs: number;
  readonly replacement: Replacement | null;
  readonly conditions: Conditions;
}

export const SITE = "shop.site";
/** A supervisor in the site's thread, between the site and some workers. */
export const GROUP = `${SITE}.group`;

const DEAD_MS: Readonly<Record<Detection, number>> = { patient: 10_000, fast: 2_800 };
const DEFAULT_BACKOFF_MAX_MS = 30_000;

export function drawSites(dice: Dice): SitesProgram {
  const detection = dice.pick(["patient", "fast"]);
  const deadMs = DEAD_MS[detection];
  const backoff = dice.chance(0.8) ? { baseMs: 100, maxMs: Math.round(deadMs * between(dice, 0.1, 2)) } : null;
  const workers = drawWorkers(dice);
  const load = drawLoad(dice, wholeBetween(dice, 100, 1_500), Math.round(deadMs * between(dice, 0.3, 3)));
  const outline = { workers, deadMs, forMs: load.forMs };
  const { setback, replacement } = drawMainSetback(dice, outline);
  const others = Array.from({ length: dice.pick([0, 0, 1, 2]) }, () => drawOtherSetback(dice, outline));
  return {
    kind: "sites",
    workers,
    treeOptions: { detection, ...(backoff === null ? {} : { backoff }) },
    siteOptions: {
      onOrphaned: dice.pick(["continue", "continue", "pause", "pause", "stop"]),
      ...(dice.chance(0.7) ? { queueMax: wholeBetween(dice, 2, 100) } : {}),
    },
    sharesOptions: dice.chance(0.5),
    tickMs: dice.chance(0.75) ? wholeBetween(dice, 300, 3_000) : null,
    caller: dice.pick(["root", "web", "web", "site"]),
    handlerMs: wholeBetween(dice, 1, 200),
    timeoutMs: wholeBetween(dice, 3_000, 30_000),
    load,
    // The manual asks for more than both of these times. Just above them, a gap in the signs of life shows soonest.
    silenceMs: Math.round(Math.max(deadMs, backoff?.maxMs ?? DEFAULT_BACKOFF_MAX_MS) * between(dice, 1.05, 1.4)),
    replacement,
    conditions: { ...drawCalmConditions(dice, false), setbacks: [setback, ...others] },
  };
}

/** One worker in another process changes what the site sends, so many sites have none. */
function drawWorkers(dice: Dice): Worker[] {
  const shareWithProcess = dice.pick([0, 0, 0.5, 0.5, 1]);
  return ["a", "b", "c"].slice(0, dice.pick([1, 1, 2, 3])).map((id) => ({
    path: `${dice.chance(0.3) ? GROUP : SITE}.${id}`,
    hasProcess: dice.chance(shareWithProcess),
  }));
}

/** What the setbacks must know of a program, so that they matter to it. */
interface Outline {
  readonly workers: readonly Worker[];
  readonly deadMs: number;
  readonly forMs: number;
}

/** Random setbacks would rarely make these four situations, so each program has one of them. */
function drawMainSetback(dice: Dice, outline: Outline): Pick<SitesProgram, "replacement"> & { setback: Setback } {
  const atMs = Math.round((outline.forMs * dice.random()) / 2);
  const timesDeadMs = (min: number, max: number): number => Math.round(outline.deadMs * between(dice, min, max));
  const lasting = (forMs: number, harm: Harm): Setback => ({ ...harm, atMs, forMs });
  switch (dice.pick(["stall", "lost root", "server outage", "replacement"])) {
    case "stall":
      return { setback: lasting(timesDeadMs(0.2, 0.8), { kind: "pause", process: "site" }), replacement: null };
    case "lost root": {
      const kind = dice.pick(["crash", "disconnect", "pause"]);
      return { setback: lasting(timesDeadMs(4, 40), { kind, process: "root" }), replacement: null };
    }
    case "server outage":
      return { setback: lasting(timesDeadMs(0.2, 6), serverOutage(outline.workers)), replacement: null };
    default: {
      // The successor starts before or after the root has declared the site dead.
      const kind = dice.pick(["disconnect", "disconnect", "pause"]);
      const aloneMs = timesDeadMs(0.3, 2);
      const besideMs = timesDeadMs(0.5, 4);
      const replacement = { atMs: atMs + aloneMs, returnAtMs: atMs + aloneMs + besideMs };
      return { setback: lasting(aloneMs + besideMs, { kind, process: "site" }), replacement };
    }
  }
}

function drawOtherSetback(dice: Dice, { workers, deadMs, forMs }: Outline): Setback {
  const harm = drawHarm(dice, workers);
  return { ...harm, atMs: Math.round(forMs * dice.random()), forMs: Math.round(deadMs * between(dice, 0.1, 4)) };
}

/** The watchers' process `web` never ends, because its watches would end with it. */
function drawHarm(dice: Dice, workers: readonly Worker[]): Harm {
  const area = dice.pick(["site", "root", "server", "other"]);
  if (area === "server") return serverOutage(workers);
  if (area !== "other") return { kind: dice.pick(["pause", "disconnect", "crash", "deploy"]), process: area };
  return { kind: dice.pick(["pause", "disconnect"]), process: dice.pick(["web", ...processesOf(workers)]) };
}

function serverOutage(workers: readonly Worker[]): Harm {
  return { kind: "server outage", processes: ["root", "site", "web", ...processesOf(workers)] };
}

function processesOf(workers: readonly Worker[]): string[] {
  return workers.filter(({ hasProcess }) => hasProcess).map(({ path }) => path);
}
