/** The transport and the storage that a replica runs on. */
import type { ActorState } from "../../actors/state/state.js";
import type { HostStatus } from "../../coordination/host/host-contract.js";
import type { Log } from "../../log/log.js";
import type { FolderLockKind } from "../../root/restart.js";
import type { TaskBacklog } from "../../tasks/backlog/table.js";
import type { Suspect } from "../../tree/node/core/death-evidence.js";
import type { Endpoint } from "../../node-api/node.js";
import type { Transport } from "../../tree/transport/transport.js";
import type { StateManager } from "../../workflows/state/state-manager.js";
import type { RootVotes } from "../succession/root-votes.js";
import type { StandbyList } from "../succession/standby.js";
import type { LiveMemory } from "../../node-api/replica-context.js";

export interface RootCheck {
  /** Resolves with the root's status once that root is known to use this storage. @throws InvalidOptionError */
  beforeJoin(askRoot: () => Promise<HostStatus>, signal: AbortSignal): Promise<HostStatus>;
}

export interface AppStorage {
  readonly transport: Transport;
  /** The root's log: tasks, schedules, locks and the store. */
  readonly log: Log;
  /** Only on PostgreSQL. */
  readonly backlog?: TaskBacklog;
  /** Only on a folder. */
  readonly folderLock?: FolderLockKind;
  /** Only on a folder. Makes the next start wait for this replica's end. */
  readonly announceStop?: () => void;
  /** Undefined for the memory of the host. */
  readonly actors: ActorState | undefined;
  /** Undefined for the root's store. */
  readonly workflows: StateManager | undefined;
  /** Creates a state in the root's store that replaces the usual one. */
  readonly workflowsInStore?: (node: Endpoint) => StateManager;
  /** Returns the other replicas that may have died. */
  readonly findSuspects?: () => Promise<readonly Suspect[]>;
  /** Without it, every candidate for the root follows the log. */
  readonly standbys?: StandbyList;
  /** Only where replicas can reach the storage without reaching each other. */
  readonly votes?: RootVotes;
  /** Moves to another NATS server. Only beside PostgreSQL, because on JetStream the logs notice a split server. */
  readonly leaveServer?: () => void;
  /** Only where the transport can lead to the root of another storage. */
  readonly rootCheck?: RootCheck;
  /** Rejects unless the storage answers in time. */
  readonly ping?: (timeoutMs: number) => Promise<unknown>;
  /** Whether an error of the storage may pass, so that the start should try again. */
  readonly isDown?: (error: unknown) => boolean;
  /** Returns why this process could not load more data than its open logs have, or null. */
  readonly whyFull?: () => string | null;
  /** Returns why the storage will reject this process until it is restarted, or an empty string. */
  readonly whyRestart?: () => string;
  /** Counts live actors in the same limit. */
  readonly liveMemory?: LiveMemory;
  /** Resolves if this replica may no longer use the storage. */
  readonly revoked?: Promise<Error>;
}
