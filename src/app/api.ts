import type { Actors } from "../actors/cluster/api.js";
import type { LiveActors } from "../actors/live/api.js";
import type { Node, StopOptions } from "../node-api/node.js";
import type { Health } from "../tree/node/obstacles.js";
import type { Locks } from "../coordination/locks/locks.js";
import type { Schedules } from "../schedules/schedules.js";
import type { Store } from "../coordination/store/store-api.js";
import type { Tasks } from "../tasks/tasks.js";
import type { Workflows } from "../workflows/api.js";

/** One running replica of an application, from `startApp`. */
export interface App extends AsyncDisposable {
  readonly name: string;
  readonly actors: Actors;
  /** Machines that run in the replica that starts them, such as connections, and that any replica can reach. */
  readonly live: LiveActors;
  readonly tasks: Tasks;
  readonly workflows: Workflows;
  readonly schedules: Schedules;
  readonly locks: Locks;
  readonly store: Store;
  /** The replica's node in the tree, for `dashboard(app.node)` and all else that takes a node. */
  readonly node: Node;
  /** Whether the replica is live and ready, for `healthHandler(app)`. */
  readonly health: Health;
  /** Whether this replica is the root now. The root keeps the task queue, the schedules, the locks and the store. */
  readonly isRoot: boolean;
  /** Resolves with the reason when the replica has ended and has closed all that it opened. It never rejects. */
  readonly ended: Promise<string>;
  /**
   * Lets running work finish within `timeoutMs`, hands the rest to the other replicas, and closes all that the
   * application opened. A pool that was passed in stays open. Calling it again waits for the same stop.
   */
  stop(options?: StopOptions): Promise<void>;
}
