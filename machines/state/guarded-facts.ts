/** How the root makes a machine check the request of a confined child: see `grants/request-rules.ts`. */
import type { Facts, Proposal, Refusal, Tables } from "./log-machine.js";

export interface GuardedFacts extends Facts {
  /** Asked before any machine decides. `tables` are that machine's. */
  readonly refuse?: (service: string, tables: Tables, proposal: Proposal<unknown>) => Refusal | null;
}
