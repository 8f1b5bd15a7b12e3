/**
 * Keeps an application's logs small enough to be loaded again. Their state is in memory, so the limit follows from the
 * heap and the memory of the process. Only new calls are rejected: accepted work goes on, and so does deleting.
 * Live actors, their waiting messages and their rooms count in the same limit. The actors need no space for snapshots,
 * so they count against the whole heap, and for no more than the heap really holds.
 */
import type { Footprint } from "../../../machines/log/footprint.js";
import { RateLimit } from "../../base/time/rate-limit.js";
import { HeapGuard, oldGenerationUsedBytes } from "./heap-guard.js";
import type { ResolvedAppOptions } from "../options/options.js";
import type { Memory } from "../../base/process-memory.js";

interface Usage {
  /** Of the limit. The replica is full at 1. */
  readonly share: number;
  readonly remedy: string;
  readonly isMostlyLive: boolean;
}

type Options = Pick<ResolvedAppOptions, "name" | "logger" | "clock" | "address">;

/** The program itself. */
const HEAP_RESERVE_BYTES = 16 * 2 ** 20;
/** A smaller heap still gets the limit of this one, so that an empty application is never full. */
const HEAP_MIN_BYTES = 32 * 2 ** 20;
/** The rest is for awake actors, the records since the last snapshots, and the garbage collector. */
const HEAP_SHARE = 0.5;
/** The tables, and the records that they were read from. Without a server, also up to three snapshots. */
const CONTENT_COPIES = { folder: 6, memory: 6, jetstream: 3, postgres: 3 } as const;
const WARNING_SHARE = 0.7;
const WARNING_INTERVAL_MS = 600_000;

export class MemoryLimit {
  readonly #footprints: ReadonlySet<Footprint>;
  readonly #memory: Memory;
  readonly #options: Options;
  readonly #messages: RateLimit;
  readonly #heap: HeapGuard;
  #liveBytes = 0;
  #actorBytes = 0;

  constructor(footprints: ReadonlySet<Footprint>, memory: Memory, options: Options) {
    this.#footprints = footprints;
    this.#memory = memory;
    this.#options = options;
    this.#heap = new HeapGuard(memory.heapBytes);
    this.#messages = new RateLimit(options.clock, WARNING_INTERVAL_MS);
  }

  /** Counts the rooms and waiting messages of live actors. Negative bytes release it. */
  add(bytes: number): void {
    this.#liveBytes += bytes;
  }

  /** Counts the estimated size of running live actors. Negative bytes release it. */
  addActorBytes(bytes: number): void {
    this.#actorBytes += bytes;
  }

  /**
   * Returns why a write must be rejected, or null. It also logs that the replica is full, or nearly full.
   * Starts and joins of live actors ask for a share below 1, and also need space in the real heap.
   */
  whyFull(shareMax = 1): string | null {
    if (shareMax < 1 && this.#heap.isFull(this.#liveBytes + this.#actorBytes))
      return this.#reportFull(100, "the heap has no space for more live actors: raise --max-old-space-size");
    // Reading the heap is too slow for every write.
    if (this.#usage(this.#actorBytes).share < WARNING_SHARE) return null;
    const { share, remedy, isMostlyLive } = this.#usage(this.#confirmedActorBytes());
    if (share < WARNING_SHARE) return null;
    const percent = Math.floor(100 * share);
    const advice = this.#advice(remedy, isMostlyLive);
    if (share >= shareMax) return this.#reportFull(percent, advice);
    this.#warn(percent, advice);
    return null;
  }

  #advice(remedy: string, isMostlyLive: boolean): string {
    const { kind } = this.#options.address;
    if (isMostlyLive) {
      const isSingleProcess = kind === "folder" || kind === "memory";
      const alternative = isSingleProcess ? "stop some of them" : "add replicas";
      return `most of it is live actors, their rooms and their waiting messages: ${alternative}, or ${remedy}`;
    }
    return kind === "postgres"
      ? `delete tasks or keys of the store, lower the limits in parts.services, or ${remedy}`
      : `delete actors or tasks, shorten their retention, ${remedy}, or move to PostgreSQL`;
  }

  #warn(percent: number, advice: string): void {
    if (!this.#messages.allows("warn")) return;
    const { name: app, logger, address } = this.#options;
    const rest = `holds ${percent} % of the data that this process can load, and rejects writes at 100 %; ${advice}`;
    if (address.kind === "folder") logger.warn({ event: "app.folderNearlyFull", app, percent }, `the folder ${rest}`);
    else logger.warn({ event: "app.memoryNearlyFull", app, percent }, `the replica's memory ${rest}`);
  }

  #reportFull(percent: number, advice: string): string {
    const { name: app, logger, address } = this.#options;
    const subject = address.kind === "folder" ? "the folder" : "the replica's memory";
    const why = `${subject} is full: it holds as much data as this process can load; ${advice}`;
    if (!this.#messages.allows("error")) return why;
    if (address.kind === "folder") logger.error({ event: "app.folderFull", app, percent }, why);
    else logger.error({ event: "app.memoryFull", app, percent }, why);
    return why;
  }

  #confirmedActorBytes(): number {
    if (this.#actorBytes === 0) return 0;
    return Math.min(this.#actorBytes, Math.max(0, oldGenerationUsedBytes() - HEAP_RESERVE_BYTES));
  }

  #usage(actorBytes: number): Usage {
    let heapBytes = this.#liveBytes;
    let contentBytes = 0;
    for (const footprint of this.#footprints) {
      heapBytes += footprint.heapBytes;
      contentBytes += footprint.contentBytes;
    }
    // Between two snapshots a log collects as many bytes of records as it has content, and each record is on the heap.
    const heapMax = HEAP_SHARE * Math.max(this.#memory.heapBytes - HEAP_RESERVE_BYTES, HEAP_MIN_BYTES);
    const ofHeap = (heapBytes + contentBytes + HEAP_SHARE * actorBytes) / heapMax;
    const copies = CONTENT_COPIES[this.#options.address.kind];
    const ofMemory = ((heapBytes + actorBytes) / HEAP_SHARE + copies * contentBytes) / this.#memory.totalBytes;
    const isMostlyLive = 2 * this.#liveBytes + actorBytes > heapBytes + contentBytes;
    if (ofHeap > ofMemory) return { share: ofHeap, remedy: "raise --max-old-space-size", isMostlyLive };
    return { share: ofMemory, remedy: "give the process more memory", isMostlyLive };
  }
}
