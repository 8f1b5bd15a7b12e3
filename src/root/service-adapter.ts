/** What the root does for one service besides deciding with its machine. A service implements only the parts it needs. */
import type { Tables } from "../../machines/state/log-machine.js";
import type { Asked, Gone, Outcome, Proposal, Push } from "../coordination/host/host-contract.js";
import type { Prepare, With } from "../coordination/host/host-decisions.js";
import type { Decide } from "../log/decisions.js";

/** How many bytes one outgoing message still has for attached values. */
export interface AttachmentBudget {
  freeBytes: number;
}

export type ProposalDecision = (prepare?: Prepare) => Decide<With<Outcome | Gone>>;

export interface ServiceAdapter {
  /** Runs in the term's first decision, and throws if this root must not serve the log. */
  checkLog?(tables: Tables): void;
  /** Called after the first decision, before any alarm. */
  open?(): Promise<void> | undefined;
  /** Called before `close` when the root stops gracefully. */
  finish?(signal: AbortSignal): Promise<void> | undefined;
  close?(): void;

  /** Answers a client's read in place of the host. `decision` asks the machine. */
  read?(read: Asked, decision: Decide<Outcome>): Promise<Outcome>;
  /** Has a proposal decided in place of the host, for example after loading what the machine needs. */
  propose?(lease: string, proposal: Proposal, decision: ProposalDecision): Promise<Outcome | Gone>;
  /** Returns the notice with the values that the log leaves out. */
  attachToNotice?(notice: unknown, budget: AttachmentBudget): unknown;
  /** Returns the answer with the values that the log leaves out. */
  attachToAnswer?(answer: unknown, request: Uint8Array, budget: AttachmentBudget): unknown;

  /** Receives every service's notices to the root itself, once their decision counts. */
  take?(notice: Push): void;
  /** Called after each decision of any service. */
  changed?(): void;
  /** Called after the root has applied new settings. */
  settingsChanged?(): void;
  /** The lease's process may have died, although its lease has not ended (HS4). */
  suspect?(lease: string): Promise<unknown>;
}

export type ServiceAdapters = ReadonlyMap<string, ServiceAdapter>;
