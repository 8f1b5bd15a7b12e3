/**
 * What brings a child to life and confirms its end: a function of this process, a worker thread, a forked process, or
 * whatever a user writes against this port.
 *
 * ST1. `exited` settles exactly once, when the child is certainly gone: a replacement is started only after it.
 * ST2. Nothing here restarts anything: that is the supervisor's to decide.
 */
import type { ExitKind } from "../../../machines/supervision/child-spec.js";
import type { Clock, Random } from "../../base/time/clock.js";
import type { Transport } from "../transport/transport.js";

/** How an incarnation of a child ended. */
export interface ChildExit {
  readonly kind: ExitKind;
  /** For people and logs: `exit code 1`, `SIGKILL`, an error's message. */
  readonly reason: string;
  /** Of what was thrown, or what the node's `fail` was given; of a process its exit code or signal: `78`, `SIGKILL`. */
  readonly code?: string;
  /** What was told besides, by an error with `details` or by `fail`. */
  readonly details?: unknown;
  /** What was thrown, if anything was: the parent logs it with its stack. */
  readonly error?: unknown;
}

/** What a starter is given for one incarnation. */
export interface StartContext {
  /** The path that the child holds. */
  readonly path: string;
  readonly id: string;
  /** Counts the incarnations that this supervisor started of the child: 1, 2, … */
  readonly generation: number;
  /** The parent's transport. */
  readonly transport: Transport;
  readonly clock: Clock;
  readonly random: Random;
  /** Aborts when the start is no longer wanted, or has taken too long. */
  readonly signal: AbortSignal;
  /** What `startChild` was given for this child; undefined otherwise. */
  readonly args: unknown;
  /** The fencing token of a singleton. It rises with each move, and stays the same through restarts in place. */
  readonly token?: number;
  /**
   * To be told the boot ids (`node.boot`) of all nodes that come to life with the child, before they take part: they are gone
   * when it is. Whoever cannot know them tells none.
   */
  readonly booted: (boots: readonly string[]) => void;
}

/** A running incarnation. */
export interface StartedChild {
  /** Resolves when it is certainly gone; never rejects. */
  readonly exited: Promise<ChildExit>; // ST1
  /**
   * Asks it to end in order within so many milliseconds. May be called again. Never throws.
   *
   * To end a node, call its `shutdownTree` before you return. A later call also ends the nodes that have joined below it.
   */
  stop(timeoutMs: number): void;
  /** Ends it at once. May be called again. Never throws. */
  kill(): void;
  /** Lets it go on without us: nothing of it keeps this process alive. Of starters with `outlivesParent`. */
  release?(): void;
}

export interface Starter {
  /**
   * Starts one incarnation. A rejection counts as a failed start; one with code `DEPENDENCY_DOWN` as a dependency that
   * is down. A starter that rejects, or is aborted, leaves nothing running.
   */
  start(context: StartContext): Promise<StartedChild>; // ST2
  /**
   * Whether a child can outlive the process of its parent. If so, a starting parent first waits for living ones, which
   * it adopts. @default false
   */
  readonly outlivesParent?: boolean;
}
