/**
 * What the layers below an application get from the replica that a node is. The replica calls `setReplica` before
 * its member starts. No field is optional, so the compiler finds one that the replica does not supply.
 */
import type { SqlSession } from "../base/postgres/session.js";
import type { ReplicaLife } from "./replica-life.js";
import type { NodeCore } from "../tree/node/core/core.js";
import { logEveryConnectionChange } from "../tree/node/core/process-lines.js";

export interface ReplicaContext {
  readonly life: ReplicaLife;
  readonly isOnFolder: boolean;
  /** Returns why the storage takes no new actors or events, or null. Only where a log keeps the actors in memory. */
  readonly whyActorsFull: (() => string | null) | undefined;
  /** Takes the posts to kinds that the node does not host. */
  readonly actorState: PostTarget | undefined;
  readonly liveMemory: LiveMemory | undefined;
  readonly work: WorkSettings;
  /** Calls the listener now, and after each change of the settings. Undefined means the default of the storage. */
  onRunRetention(listener: (retention: RunRetention | undefined) => void): void;
}

/** The part of an `ActorState` that a post needs. */
export interface PostTarget {
  post?(post: object, transaction: SqlSession): Promise<void>;
}

/** Counts live actors in the application's memory limit. All sizes are estimates of the heap. */
export interface LiveMemory {
  /** Negative bytes release memory. */
  add(bytes: number): void;
  /** Like `add`, for running actors, whose size is only a guess. */
  addActorBytes(bytes: number): void;
  /** Returns a reason if this share of the limit is in use, or else null. */
  whyFull(shareMax?: number): string | null;
}

export type Handlers<Argument> = Readonly<Record<string, (argument: Argument) => unknown>>;

/** What an application adds to each call of `tasks.work` on its node. */
interface WorkSettings {
  readonly slots: number;
  readonly finishOnStop: boolean;
  /** Publishes the handlers' declarations to the application. */
  publish(handlers: Readonly<Record<string, object>>): Promise<void>;
  wrap<Argument>(handlers: Handlers<Argument>): Handlers<Argument>;
}

interface RunRetention {
  readonly endedMs?: number;
  readonly endedMax?: number;
}

const contexts = new WeakMap<NodeCore, ReplicaContext>();

export function setReplica(core: NodeCore, context: ReplicaContext): void {
  contexts.set(core, context);
  logEveryConnectionChange(core);
}

/** Undefined unless the node is the member of a replica. */
export function replicaContextOf(core: NodeCore | undefined): ReplicaContext | undefined {
  return core && contexts.get(core);
}
