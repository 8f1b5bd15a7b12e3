/** Draws what the two sides of one stream do. */
import type { Dice } from "../fleet/dice.js";

/** One direction of a stream: a source, and the loop that reads it. */
export interface DirectionPlan {
  readonly chunks: number;
  readonly chunkBytes: number;
  /** How long the source needs for each chunk. */
  readonly writeMs: number;
  /** How long the loop needs for each chunk. */
  readonly readMs: number;
  /** How long the loop stalls after its first chunk. */
  readonly stallMs: number;
  /** The source throws after its last chunk. */
  readonly fails: boolean;
}

/** With `abort`, the caller's signal aborts after `abortMs`. With `hang`, the handler also waits for that. */
export type Ending = "whole" | "break" | "abort" | "hang";

export interface StreamPlan {
  /** From the handler to the caller. */
  readonly down: DirectionPlan;
  /** Null for a one-way stream. */
  readonly up: DirectionPlan | null;
  /** Otherwise the handler may end before the caller's chunks do. */
  readonly awaitsReceived: boolean;
  readonly ending: Ending;
  readonly abortMs: number;
}

export interface PlanLimits {
  /** How long a slow source or loop needs for all its chunks, at most. */
  readonly slowMs: number;
  readonly stallMs: number;
}

/** The last two fill a window: one with its count, and one with its bytes. */
const SIZES = [
  { chunks: 0, chunkBytes: 0 },
  { chunks: 1, chunkBytes: 300_000 },
  { chunks: 3, chunkBytes: 10 },
  { chunks: 12, chunkBytes: 1_000 },
  { chunks: 150, chunkBytes: 10 },
  { chunks: 14, chunkBytes: 60_000 },
];

export function drawStream(dice: Dice, limits: PlanLimits): StreamPlan {
  return {
    down: drawDirection(dice, limits),
    up: dice.chance(0.5) ? drawDirection(dice, limits) : null,
    awaitsReceived: dice.chance(0.8),
    ending: dice.chance(0.7) ? "whole" : dice.pick(["break", "abort", "hang"]),
    abortMs: dice.pick([dice.durationMs(20), dice.durationMs(limits.stallMs), limits.stallMs]),
  };
}

function drawDirection(dice: Dice, { slowMs, stallMs }: PlanLimits): DirectionPlan {
  const size = dice.pick(SIZES);
  const paceMs = (): number => (dice.chance(0.3) ? dice.durationMs(slowMs) / Math.max(1, size.chunks) : 0);
  return {
    ...size,
    writeMs: paceMs(),
    readMs: paceMs(),
    stallMs: dice.chance(0.25) ? dice.pick([dice.durationMs(stallMs), stallMs]) : 0,
    fails: dice.chance(0.1),
  };
}
