/** Advice in errors and explanations. Services word it for programmers, and each tool puts its own words in its place. */

/** The action that lets blocked work continue. */
export interface Remedy {
  /** The method of `Workflows` to call. */
  readonly action: "retryUndo";
  /** The run to call it for, which may be a child run or the actor's earlier run. */
  readonly id: string;
}

/** The dashboard's page imports only these, to stay small. */
export const RETRY_CHILD_UNDO = "call retryUndo() for that run, and then rerun()";
export const RETRY_UNDO = "call retryUndo()";
export const RERUN = "call rerun()";

/** Write advice only with these phrases. A phrase that begins with another comes first. */
export const ADVICE = {
  retryChildUndo: RETRY_CHILD_UNDO,
  retryUndo: RETRY_UNDO,
  rerun: RERUN,
  from: "name each such step in `from`",
  resume: "then call resume",
  updateStep: "with updateStep()",
  force: "; use force",
  orForce: ", or use force",
} as const;
