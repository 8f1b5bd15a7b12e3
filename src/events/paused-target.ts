/**
 * Stands for the events that wait in another process, to the lanes that wait behind them. Only that process sees how fast
 * the target takes events, and only this one sees how fast new ones come. Each needs both counts (LAN4).
 */
import type { PeriodEnd } from "../../machines/node/hindrance.js";
import type { BacklogAhead } from "../tree/protocol/post.js";
import { Wakers } from "./wakers.js";

export class PausedTarget implements BacklogAhead {
  readonly wakers: Wakers = new Wakers();
  latestEnd: PeriodEnd | null = null;
  #addedCount = 0;
  #toldAtMs: number;

  constructor(nowMs: number) {
    this.#toldAtMs = nowMs;
  }

  noteAdded(count: number): void {
    this.#addedCount += count;
  }

  /** Returns the number of added events that the peer is to be told now. It is 0 except once in `intervalMs`. */
  takeAddedCount(nowMs: number, intervalMs: number): number {
    if (nowMs - this.#toldAtMs < intervalMs) return 0;
    const count = this.#addedCount;
    this.#addedCount = 0;
    this.#toldAtMs = nowMs;
    return count;
  }
}
