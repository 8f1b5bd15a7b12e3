import type { Facts } from "./log-machine.js";

/** What the root of an application on a folder adds to the facts at the end of a lease. */
export interface RestartFacts extends Facts {
  /** The lease is from before the application's latest start. */
  readonly isRestart?: boolean;
}
