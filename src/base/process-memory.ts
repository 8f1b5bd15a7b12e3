/**
 * Finds out how much memory this process may use for data that it keeps.
 *
 * V8 reports only the sum of its young and its old generation. Kept data lives in the old one, and the young one may be
 * the larger part of a small heap.
 */
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import { resourceLimits } from "node:worker_threads";

export interface Memory {
  /** The limit of the heap's old generation. */
  readonly heapBytes: number;
  readonly totalBytes: number;
}

const MIB = 2 ** 20;
/** The young generation consists of three semi-spaces. */
const SEMI_SPACES = 3;
/** Without a flag, V8 sizes both generations by the memory, and the old one gets at least this share. */
const OLD_SHARE_MIN = 0.8;

export function memoryOfProcess(): Memory {
  // Without a limit of a container, this is 0, undefined or larger than the machine.
  const containerBytes = process.constrainedMemory() || Infinity;
  const flags = [process.env["NODE_OPTIONS"] ?? "", ...process.execArgv].join(" ");
  const heapBytes = oldGenerationBytes(getHeapStatistics().heap_size_limit, flags);
  return { heapBytes, totalBytes: Math.min(totalmem(), containerBytes) };
}

function oldGenerationBytes(limitBytes: number, flags: string): number {
  const isPercentage = flagValue(flags, "max-old-space-size-percentage") !== undefined;
  const oldMib = flagValue(flags, "max-old-space-size") ?? resourceLimits.maxOldGenerationSizeMb;
  if (oldMib !== undefined && !isPercentage) return Math.min(oldMib * MIB, limitBytes);
  const semiSpaceMib = flagValue(flags, "max-semi-space-size");
  const restBytes = limitBytes - SEMI_SPACES * (semiSpaceMib ?? largestSemiSpaceMib()) * MIB;
  const isSizedByMemory = semiSpaceMib === undefined && !isPercentage;
  return isSizedByMemory ? Math.max(restBytes, OLD_SHARE_MIN * limitBytes) : restBytes;
}

function largestSemiSpaceMib(): number {
  return Number.parseInt(process.versions.node, 10) >= 24 ? 64 : 16;
}

/** The last mention counts, underscores may stand for hyphens, and 0 means the default. */
function flagValue(flags: string, name: string): number | undefined {
  const mentions = flags.replaceAll("_", "-").matchAll(new RegExp(`--${name}[= ]"?(\\d+)`, "g"));
  const value = Number(Array.from(mentions).at(-1)?.[1]);
  return value > 0 ? value : undefined;
}
