/** The transport and the storage that a replica runs on. */
import type { ActorState } from "../actors/state/state.js";
import type { Log } from "../log/log.js";
import type { TaskBacklog } from "../tasks/backlog/table.js";
import type { Transport } from "../tree/transport/transport.js";
import type { StateManager } from "../workflows/state/state-manager.js";

export interface AppStorage {
  readonly transport: Transport;
  /** The root's log: tasks, schedules, locks and the store. */
  readonly log: Log;
  /** Only on PostgreSQL. */
  readonly backlog?: TaskBacklog;
  /** Undefined for the memory of the host. */
  readonly actors: ActorState | undefined;
  /** Undefined for the root's store. */
  readonly workflows: StateManager | undefined;
  /** Returns the paths of the replicas whose connections to the storage have closed. */
  readonly findDead?: () => Promise<readonly string[]>;
  /** Rejects unless the storage answers in time. */
  readonly ping?: (timeoutMs: number) => Promise<unknown>;
  /** Whether an error of the storage may pass, so that the start should try again. */
  readonly isDown?: (error: unknown) => boolean;
  /** Returns why the storage takes no more data, or null. Only a folder has such a limit. */
  readonly whyFull?: () => string | null;
  /** Resolves if this replica may no longer use the storage. */
  readonly revoked?: Promise<Error>;
}
