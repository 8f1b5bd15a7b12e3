/** The rules that a parent's machine and its children must keep. */
export type ChildrenRule =
  /** A run that the parent was told of ends exactly once, before its successor is up, and is `done` only if it has finished. */
  | "one-end"
  /** A run's events come between its `up` and its end. Those of a process that was taken over may come later. */
  | "events-within-run"
  /** `reported` is there from the first `up`, and is neither a predecessor's state nor an older one. */
  | "own-state"
  /** In the end the parent knows exactly the runs that go on, each with its latest state. */
  | "knows-children"
  /** An event or call reaches only the entry that the list had when it was sent. A lost event is logged. */
  | "reaches-entry"
  /** In the end the listed children run, also one that had finished and was listed again. */
  | "as-listed"
  /** Emptying and refilling the list within one iteration stops no running child. */
  | "spares-running"
  | "no-uncaught";
