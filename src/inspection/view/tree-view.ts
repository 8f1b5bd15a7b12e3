/** The whole tree at a glance, as users get it. */
import type { CoordinationState, DegradedReason } from "../../../machines/node/coordination.js";
import type { LinkState } from "../../../machines/node/link.js";

/** One node, as its parent knows it. The topmost one tells of itself: its `link` is alive; `restarts`, `pending` and `lagMs` are 0. */
export interface TreeRow {
  readonly path: string;
  /** Without a session it is DISCONNECTED, or FAILED if that ended the session. */
  readonly state: CoordinationState;
  /** As its parent sees it. Nothing is listed below a node without a session. */
  readonly link: LinkState;
  /** Why it is DEGRADED. */
  readonly reasons: readonly DegradedReason[];
  /** It takes no new commands: it is stopping, or drains. */
  readonly draining: boolean;
  /** An operator holds it: commands wait there. */
  readonly held: boolean;
  /**
   * Set only for a singleton child. `active`: this replica runs it. `standby`: this replica can take over. `withdrawn`:
   * it cannot, because the child cools down or was stopped, or the replica is stopping.
   */
  readonly singleton?: "active" | "standby" | "withdrawn";
  /** Dotted; empty when it was granted none. */
  readonly epoch: string;
  /** Incarnations before this one that its present parent remembers. */
  readonly restarts: number;
  /** Handlers of commands that run. */
  readonly running: number;
  /** Commands that wait for a handler. */
  readonly queued: number;
  /** Calls that its parent has for it, or for nodes below it, without an answer. */
  readonly pending: number;
  /** Handlers that have finished in this incarnation, and steps told by `progress()`: its growth is a rate. */
  readonly handled: number;
  /** How long its promised sign of life is overdue, milliseconds in steps of 100. */
  readonly lagMs: number;
  /** Its score of its own delays, such as late timers: 0 (well) to 7. */
  readonly localHealth: number;
  /** Nodes of its subtree, itself included. */
  readonly nodes: number;
  /** Of those, SYNCHRONIZED or DEGRADED. */
  readonly available: number;
  /** Its option `version`; empty for none, and while that could not be read. */
  readonly version: string;
  /** Contracts (`orders@1`) and names of plain commands, sorted; empty while they could not be read. */
  readonly serves: readonly string[];
  /** Why it is not there, or has failed; empty otherwise, and after its machine has finished. */
  readonly problem: string;
  /** Why it could not be asked for its children, whose rows are then missing or old; empty otherwise. */
  readonly unseen: string;
  /**
   * The innermost active states of its machine, such as `online.streaming`; absent without a machine. It may be a heartbeat old.
   * A node whose `link` is `left` has it only if its machine has finished, and then it is the final state.
   */
  readonly machineState?: string;
  /** Why the running node cannot do its job, from `setTrouble` or the machine option `trouble`; absent for none. */
  readonly trouble?: string;
  /** How many nodes below it have a trouble; absent for none. */
  readonly troubledBelow?: number;
}

export interface TreeOptions {
  /** Levels below the path: 0 for the node alone, 1 with its children. @default all */
  readonly depth?: number;
  /** How long each node has to answer, milliseconds. @default 5_000 */
  readonly timeoutMs?: number;
  /** Gives up, and closes the view. */
  readonly signal?: AbortSignal;
}

/** What is new since a reader got the last one. No path is in both lists. */
export interface TreeChange {
  /** New rows, and those that replace others. */
  readonly changed: readonly TreeRow[];
  /** Paths. */
  readonly removed: readonly string[];
}

/**
 * A subtree that is kept up to date, through outages and changes of the root, until it is closed or its owner ends. One reader
 * may iterate its changes; they are merged while he is busy. Leaving the loop closes the view.
 */
export interface TreeView extends AsyncIterable<TreeChange>, Disposable {
  /** By path, in no order. The map changes; a row never does. */
  readonly rows: ReadonlyMap<string, TreeRow>;
  /** Each node before its children, siblings by id. */
  list(): readonly TreeRow[];
  /** Idempotent. */
  close(): void;
}
