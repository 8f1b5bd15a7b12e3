/** The rules that a simulated tree of machines must keep. */
export type MachineRule =
  /** In the end exactly the listed children run, with their latest `args`, and none has outlived its parent's machine. */
  | "as-listed"
  /** A machine starts only after the previous machine and node at its path have ended. */
  | "runs-once"
  /** A child that has finished stays down until it is listed again. */
  | "stays-finished"
  /** A change of a list restarts only the children that it concerns. */
  | "changes-only"
  /** A child that keeps crashing restarts neither a sibling nor its parent. */
  | "spares-siblings"
  /** A child that keeps crashing rests. */
  | "rests"
  /** While a restarted parent loads its plan, the machines in the processes below it keep running. */
  | "wipes-nothing"
  /** An event arrives at most once, and only at its target. */
  | "at-most-once"
  /** The events of one machine for one target arrive in order. */
  | "in-order"
  /** Without faults an event arrives, also from a final state or for a child that its own step lists. */
  | "no-loss"
  /** An event waits at most `commandTimeoutMs` for a known target, and not at all for an unknown one. */
  | "bounded-wait"
  /** A machine gets the latest document in the end, and never the same one twice in a row. */
  | "latest-document"
  /** In the end each parent has the roll-up of its child's subtree. */
  | "reported-state"
  /** A lasting trouble shows at the root, and clears there. A short one never shows. */
  | "trouble-shows"
  /** The root's tree view has each machine's state and trouble. */
  | "tree-view"
  | "no-uncaught";
