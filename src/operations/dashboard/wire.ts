/** What the handler and its page say to each other. Both come from one build, so this is no public protocol. */
import type { Statechart } from "../../../machines/state/statechart.js";
import type { PayloadPolicy } from "../observe/payloads.js";
import type { RowPatch } from "./row-patches.js";

/** Not `Authorization`, which a proxy may need; not a cookie, which every other port of the host would get, too. */
export const TOKEN_HEADER = "x-dashboard-token";

/** A stream says something at least this often, so that silence means a broken connection. */
export const PULSE_MS = 3_000;

/** The person in front of the page. `?read=viewer` answers with it. */
export interface Viewer {
  readonly who: string;
  /** Those that this person may use. */
  readonly actions: readonly string[];
  readonly payloads: PayloadPolicy;
}

export interface Session extends Viewer {
  readonly root: string;
  /** The statechart that every node runs. */
  readonly chart: Statechart;
}

export interface RowsEvent {
  readonly kind: "rows";
  /** It replaces all rows that the browser has. */
  readonly isFirst: boolean;
  readonly changed: readonly RowPatch[];
  readonly removed: readonly string[];
}

/** Why a request has failed. */
export interface SentFailure {
  readonly code: string;
  readonly message: string;
  /** Present if an action may take effect all the same. */
  readonly outcome?: "unknown";
  /** Present if the thing that was asked for does not exist. */
  readonly isGone?: true;
}

/** The stream of an action ends with `done` or `failed`. */
export type ActionEvent =
  | { readonly kind: "progress"; readonly count: number; readonly total: number }
  | { readonly kind: "overdue" }
  | { readonly kind: "done"; readonly done: unknown }
  | { readonly kind: "failed"; readonly failure: SentFailure };

/** A `problem` is the last event of its stream. */
export type StreamEvent =
  | { readonly kind: "session"; readonly session: Session }
  | RowsEvent
  /** Why the endpoint hears nothing of the tree; empty when it does. */
  | { readonly kind: "outage"; readonly why: string }
  | { readonly kind: "problem"; readonly message: string };
