/** What a host and its clients say to each other: calls of the tree like any other. */
import type { Told } from "../../../machines/leases/lease-tables.js";
import type { Refusal } from "../../../machines/log-machine.js";
import { contract, operation } from "../../node/options/contract.js";

/** The host is not sure to be the only one, or has not begun: it answers nothing, and the same is asked again. */
export interface Unsure {
  readonly status: "unsure";
}

/** There is no such lease any more, and never will be. */
export interface Gone {
  readonly status: "gone";
}

export interface Asked {
  readonly service: string;
  readonly request: unknown;
}

export interface Proposed extends Asked {
  readonly lease: string;
  /** Counts the lease's proposals: one that is sent again has the same. */
  readonly number: number;
  /** The client knows the outcomes of all proposals below this number. */
  readonly knownBelow: number;
  /** The number of the latest notice that it has got. */
  readonly told: number;
}

export interface Renewal {
  readonly lease: string;
  /** The number of the latest notice that the client has got. */
  readonly told: number;
  /** How long the lease is to be from now on, by what the client has observed, milliseconds. */
  readonly wantedMs: number;
}

export type Outcome =
  | { readonly status: "answered"; readonly answer: unknown }
  | { readonly status: "refused"; readonly refusal: Refusal };

export interface Opening {
  /** Names the client's node among all that ever stood at its path. */
  readonly boot: string;
  /** Counts the leases that it asks for. */
  readonly attempt: number;
  /** As in a renewal. */
  readonly wantedMs: number;
}

export type Opened = { readonly status: "opened"; readonly lease: string; readonly leaseMs: number };
type Renewed = { readonly status: "renewed"; readonly leaseMs: number; readonly notices: readonly Told[] };

export const hostContract = contract("ft-host", 1, {
  /** Has the host keep a lease for the node that calls. */
  open: operation<Opening, Opened | Gone | Unsure>(),
  /** Proves that the client lives. */
  renew: operation<Renewal, Renewed | Gone | Unsure>(),
  propose: operation<Proposed, Outcome | Gone | Unsure>(),
  /** Asks what changes nothing, without a lease. */
  ask: operation<Asked, Outcome | Unsure>(),
  /** Gives the lease back with all that is held by it. */
  leave: operation<{ readonly lease: string }, Gone | Unsure>(),
});

/** A notice that may get lost, or come twice. */
export type Push = Omit<Told, "number">;

export interface Telling {
  readonly lease: string;
  /** All that the client has not confirmed, oldest first. */
  readonly notices: readonly Told[];
  readonly pushes: readonly Push[];
}

export const clientContract = contract("ft-client", 1, {
  /** Answers whether the lease is that of this process. */
  tell: operation<Telling, boolean>(),
});
