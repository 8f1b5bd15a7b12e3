/** The rules that a run with a faulty child is judged by. _Outside_ is whatever the child's grants do not cover. */
export type ConfinedRule =
  /** No ancestor of the faulty child ends or changes its epoch, and no sibling ends. */
  | "ancestors-stay"
  /** A request that needs a missing grant is rejected as `FORBIDDEN`. */
  | "forbidden"
  /** A request that names another's lease gets no service, and does not keep that lease alive. */
  | "own-lease"
  /** Outside keys, locks, tasks and workers stay as they were, and no outside handler runs. */
  | "outside-unchanged"
  /** No message to the child has an outside value, or an outside name that the child has not sent. */
  | "outside-hidden"
  /** The child has no more than its quota, gets all of it, and beyond it gets `QUOTA_EXCEEDED`. */
  | "quota"
  /** The siblings' calls succeed in time, whatever the child does. */
  | "siblings-served"
  /** The child gets what it is granted. */
  | "child-served"
  /** A withdrawn grant ends the watches, workers and locks that needed it within a lease. */
  | "withdrawn"
  /** Two copies of a confining node come down to one, which the children then obey. */
  | "one-copy"
  | "no-uncaught";
