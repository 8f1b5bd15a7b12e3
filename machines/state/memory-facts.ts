import type { Facts } from "./log-machine.js";

export interface MemoryFacts extends Facts {
  /** Set for a client's request while the root's process could not load more data. */
  readonly whyFull?: string;
}
