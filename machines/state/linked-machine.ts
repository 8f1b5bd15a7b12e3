/** A log machine that sends requests to other machines of its host, inside its own decision. */
import type { Decision, Effects, Facts, Proposal, Refusal, Tables } from "./log-machine.js";

export type PeerOutcome = { readonly answer: unknown } | { readonly refusal: Refusal };

export interface LinkedFacts extends Facts {
  /**
   * Has another machine decide a request. Its effects count together with those of the calling decision, or not at all,
   * and later requests of the same decision see them. With `isDryRun` they are dropped.
   */
  readonly send: (service: string, proposal: Proposal<unknown>, isDryRun?: boolean) => PeerOutcome;
}

export interface LinkedMachine<Request, Answer, Told> {
  readonly name: string;
  readonly version: number;
  readonly isLinked: true;
  readonly maySpanRecords: true;
  readonly clockBehindAlarm?: string;
  decide(tables: Tables, proposal: Proposal<Request>, facts: LinkedFacts): Decision<Answer, Told>;
  left(tables: Tables, lease: string, facts: Facts): Effects<Told>;
  rang(tables: Tables, key: string, facts: LinkedFacts): Effects<Told>;
}
