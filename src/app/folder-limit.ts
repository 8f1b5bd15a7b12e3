/**
 * Keeps an application on a folder small enough to be opened again. All its data is in memory, so the limit follows from
 * the heap and the memory of the process. Only new calls are rejected: accepted work goes on, and so does deleting.
 */
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import type { Footprint } from "../../machines/log/footprint.js";
import { RateLimit } from "../base/time/rate-limit.js";
import type { ResolvedAppOptions } from "./options.js";

export interface Memory {
  readonly heapBytes: number;
  readonly totalBytes: number;
}

interface Usage {
  /** Of the limit. The folder is full at 1. */
  readonly share: number;
  readonly remedy: string;
}

/** The young generation and the program itself hold no rows. */
const HEAP_RESERVE_BYTES = 64 * 2 ** 20;
/** The rest is for awake actors, the records since the last snapshots, and the garbage collector. */
const HEAP_SHARE = 0.5;
/** The tables, up to three snapshots, and the records between them. */
const CONTENT_COPIES = 6;
const WARNING_SHARE = 0.7;
const WARNING_INTERVAL_MS = 600_000;

export function memoryOfProcess(): Memory {
  // Without a limit of a container, this is 0, undefined or larger than the machine.
  const containerBytes = process.constrainedMemory() || Infinity;
  return { heapBytes: getHeapStatistics().heap_size_limit, totalBytes: Math.min(totalmem(), containerBytes) };
}

export class FolderLimit {
  readonly #footprints: ReadonlySet<Footprint>;
  readonly #memory: Memory;
  readonly #options: Pick<ResolvedAppOptions, "name" | "logger" | "clock">;
  readonly #messages: RateLimit;

  constructor(
    footprints: ReadonlySet<Footprint>,
    memory: Memory,
    options: Pick<ResolvedAppOptions, "name" | "logger" | "clock">,
  ) {
    this.#footprints = footprints;
    this.#memory = memory;
    this.#options = options;
    this.#messages = new RateLimit(options.clock, WARNING_INTERVAL_MS);
  }

  /** Returns why a write must be rejected, or null. It also logs that the folder is full, or nearly full. */
  whyFull(): string | null {
    const { share, remedy } = this.#usage();
    if (share < WARNING_SHARE) return null;
    const { name: app, logger } = this.#options;
    const percent = Math.floor(100 * share);
    const advice = `delete actors or tasks, shorten their retention, ${remedy}, or move to PostgreSQL`;
    if (share < 1) {
      const message = `the folder holds ${percent} % of the data that this process can load, and rejects writes at 100 %`;
      if (this.#messages.allows("warn"))
        logger.warn({ event: "app.folderNearlyFull", app, percent }, `${message}; ${advice}`);
      return null;
    }
    const why = `the folder is full: it holds as much data as this process can load; ${advice}`;
    if (this.#messages.allows("error")) logger.error({ event: "app.folderFull", app, percent }, why);
    return why;
  }

  #usage(): Usage {
    let heapBytes = 0;
    let contentBytes = 0;
    for (const footprint of this.#footprints) {
      heapBytes += footprint.heapBytes;
      contentBytes += footprint.contentBytes;
    }
    // Between two snapshots a log collects as many bytes of records as it has content, and each record is on the heap.
    const heapMax = HEAP_SHARE * Math.max(this.#memory.heapBytes - HEAP_RESERVE_BYTES, HEAP_RESERVE_BYTES / 2);
    const ofHeap = (heapBytes + contentBytes) / heapMax;
    const ofMemory = (heapBytes / HEAP_SHARE + CONTENT_COPIES * contentBytes) / this.#memory.totalBytes;
    if (ofHeap > ofMemory) return { share: ofHeap, remedy: "raise --max-old-space-size" };
    return { share: ofMemory, remedy: "give the process more memory" };
  }
}
