/** What readings and actions are made of. */
import type { Endpoint } from "../../node-api/node.js";
import type { TreeRow } from "../../inspection/view/tree-view.js";
import type { Workflows } from "../../workflows/api.js";
import type { Memo } from "./memo.js";
import type { Checked, Params } from "./params.js";

/** The tree as readings and actions reach it. */
export interface Source {
  /** A node of the tree, or a client. */
  readonly endpoint: Endpoint;
  readonly root: string;
  /** For each call. */
  readonly within: { readonly timeoutMs: number; readonly signal: AbortSignal };
  /** Reads and changes the runs of workflows. */
  readonly runs: () => Promise<Workflows>;
  /** The rows of the whole tree. */
  readonly rows: () => Promise<readonly TreeRow[]>;
  readonly memo: Memo;
  /** Receives the progress of a bulk action. */
  readonly onProgress?: ((progress: { readonly count: number; readonly total: number }) => void) | undefined;
  /** Receives what an action is waiting for. A timeout gives that as its reason. */
  readonly onWaiting?: ((why: string) => void) | undefined;
  /** Is called when an action has outlasted its timeout. With it, the wait for the outcome goes on. */
  readonly onOverdue?: (() => void) | undefined;
}

export interface Reading<Of extends Params = Params, Value = unknown> {
  readonly params: Of;
  /** Changes nothing. The value is bounded, and whatever in it is a user's own is marked by `payload`. */
  read(source: Source, params: Checked<Of>): Promise<Value>;
}

/** What an action has done. */
export interface Effect {
  /** One sentence for people. */
  readonly effect: string;
  /** Present if the root could not record the action. */
  readonly isRecorded?: false;
}

export interface Action<Of extends Params = Params, Done extends Effect = Effect> {
  readonly params: Of;
  /** The node that answers records it; the root records all other actions. */
  readonly isRecordedByNode?: boolean;
  /** Reads what it acts on, and may throw why it would have no effect. Unless this ends in time, it is not run. */
  check?(source: Source, params: Checked<Of>): Promise<unknown>;
  /** An action that has no effect throws the reason. */
  run(source: Source, params: Checked<Of>, who: string): Promise<Done>;
}

export function reading<Of extends Params, Value>(params: Of, read: Reading<Of, Value>["read"]): Reading<Of, Value> {
  return { params, read };
}

export function action<Of extends Params, Done extends Effect>(
  params: Of,
  run: Action<Of, Done>["run"],
): Action<Of, Done> {
  return { params, run };
}

/** An action on a service, which would wait for its host without end. */
export function serviceAction<Of extends Params, Done extends Effect>(
  params: Of,
  steps: Required<Pick<Action<Of, Done>, "check" | "run">>,
): Action<Of, Done> {
  return { params, ...steps };
}
