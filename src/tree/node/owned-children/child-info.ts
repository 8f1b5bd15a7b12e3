/** What `startChild` and `whichChildren` say about a child. */
import type { RestartType } from "../../../../machines/supervision/child-spec.js";
import type { SupervisedState } from "../../../../machines/supervision/supervised-child.js";

/** A declared child as its supervisor sees it. */
export interface ChildInfo {
  readonly id: string;
  readonly path: string;
  /** Of a remote child: running while it has a session. */
  readonly state: SupervisedState;
  readonly remote: boolean;
  /** Null for a remote child. */
  readonly restart: RestartType | null;
  /** Counts the incarnations started here. */
  readonly generation: number;
  /** Restarts of it still borne within the period; null for a remote child. */
  readonly restartsLeft: number | null;
  /** The process id of an `executable` or `childProcess`, from its spawn to its exit. An adopted child has none. */
  readonly pid?: number;
}
