/** Bounds the old contexts or events that are kept for operators. Each context may be a copy of a large table. */
import { heldBytes } from "../base/held-bytes.js";
import { LinkedMap } from "../base/linked-map.js";

const PAYLOAD_BYTES_MAX = 8_388_608;

/** Counts what each step holds, and has the oldest steps release their values when the sum is too high. */
export class PayloadBudget<Step> {
  readonly #release: (step: Step) => void;
  readonly #held = new LinkedMap<Step, { readonly step: Step; readonly bytes: number }>();
  #bytes = 0;

  constructor(release: (step: Step) => void) {
    this.#release = release;
  }

  /** What the value shares with its `successor` is counted when the successor becomes old. */
  add(step: Step, value: unknown, successor?: unknown): void {
    const counted = heldBytes(value, { beside: successor, bytesMax: PAYLOAD_BYTES_MAX });
    const bytes = Math.min(counted, PAYLOAD_BYTES_MAX + 1);
    this.#held.set(step, { step, bytes });
    this.#bytes += bytes;
    if (this.#bytes > PAYLOAD_BYTES_MAX) this.#trim();
  }

  /** Call this when a step is no longer kept. */
  delete(step: Step): void {
    this.#bytes -= this.#held.get(step)?.bytes ?? 0;
    this.#held.delete(step);
  }

  #trim(): void {
    for (const { step } of this.#held) {
      if (this.#bytes <= PAYLOAD_BYTES_MAX) return;
      this.delete(step);
      this.#release(step);
    }
  }
}
