import type { AnyStateMachine } from "xstate";
import type { Logger, LogLevel } from "../../base/logging/logger.js";
import type { InputArguments, PostEventOptions } from "../../actors/cluster/api.js";
import type { ActorPostOptions } from "../../actors/cluster/posts/post.js";
import type { ActorEvent, ActorInput, ActorKind } from "../../actors/kind/actor-kind.js";
import type { WaitOptions } from "../../base/async/deadline.js";
import type { Given } from "../../tree/node/options/operation.js";
import type { SqlPool } from "../../base/postgres/session.js";
import type { InTransaction } from "../../tasks/task-api.js";
import type { DeclaredTask, DeclaredTaskOptions } from "../../tasks/task-definition.js";
import type { TaskOptions } from "../../tasks/task-options.js";
import type { Workflows } from "../../workflows/api.js";
import type { DeclaredWorkflow, WorkflowTypes } from "../../workflows/declarations/builder-types.js";
import type { TypedRuns } from "../../workflows/declarations/run-types.js";

export interface ConnectAppOptions {
  /** The application's name, as its replicas give it to `startApp`. */
  readonly name: string;
  /** The application's database: a `postgres://` URL, or a pool of `pg` of any size, which stays open. */
  readonly storage: string | SqlPool | undefined;
  /** The schema of the application's tables, as its replicas give it. @default "fractal_tree" */
  readonly schema?: string;
  /**
   * A level such as `"info"`, for pino's JSON lines on stdout, or your own logger. `"silent"` logs nothing.
   * @default failures that reach no caller become process warnings
   */
  readonly logger?: Logger | LogLevel;
}

/**
 * Writes work for an application's replicas, from `connectApp`. Each call resolves once its work is stored. With the
 * option `transaction`, the work is stored in that transaction instead.
 *
 * After a `StateManagerError` the work may have been stored, so repeat a call with the same id or idempotency key.
 */
export interface ConnectedApp extends AsyncDisposable {
  readonly name: string;
  readonly tasks: ConnectedTasks;
  readonly actors: ConnectedActors;
  readonly workflows: ConnectedWorkflows;
  /** Waits for the calls that were made, and closes the connection. A pool that was passed in stays open. */
  close(): Promise<void>;
}

/** The options that the root must decide at once. */
type Undecided<Options> = Omit<Options, "debounce" | "replace"> & InTransaction;

export interface ConnectedTasks {
  /** Stores a task of a declared type. If its `id` or `idempotencyKey` is in use, no second task runs. */
  create<Input>(
    declared: DeclaredTask<Input, unknown>,
    input: Given<Input>,
    options?: Undecided<DeclaredTaskOptions>,
    wait?: WaitOptions,
  ): Promise<{ readonly id: string }>;
  /** Stores a task. If its `id` or `idempotencyKey` is in use, no second task runs. */
  create(options: Undecided<TaskOptions>, wait?: WaitOptions): Promise<{ readonly id: string }>;
}

export interface ConnectedActors {
  /** Returns the calls for the actors of a kind that a replica has hosted once. Given a name, they are untyped. */
  of<Machine extends AnyStateMachine = AnyStateMachine>(kind: ActorKind<Machine> | string): ConnectedActorsOf<Machine>;
}

export interface ConnectedActorsOf<Machine extends AnyStateMachine> {
  readonly kind: string;
  /** Stores an actor's creation. If the actor exists, nothing changes. If its first step fails, a dead letter says why. */
  create(id: string, ...rest: InputArguments<ActorInput<Machine>, Partial<ActorPostOptions>>): Promise<void>;
  /** Stores an event, which is applied once. Without `create`, it becomes a dead letter if the actor does not exist. */
  post(id: string, event: ActorEvent<Machine>, options?: Partial<PostEventOptions<Machine>>): Promise<void>;
}

export interface ConnectedWorkflows extends Pick<Workflows, "start" | "signal"> {
  /** Returns `start` and `signal` with the types and schemas of a declared workflow. */
  of<Types extends WorkflowTypes>(workflow: DeclaredWorkflow<Types>): Pick<TypedRuns<Types>, "start" | "signal">;
}
