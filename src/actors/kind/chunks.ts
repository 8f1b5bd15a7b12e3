/** What readers see of the events that a durable actor's invocations emit. None of it is committed. */
import type { AnyEventObject } from "xstate";

/** Identifies one chunk of an actor's stream. */
export interface StreamPosition {
  /** Names one execution of an invocation, or one attempt of a task. It changes when that work starts again. */
  readonly run: string;
  /** Counts from 0 in each run. A jump shows that chunks were lost. */
  readonly offset: number;
}

/** One event that an invocation has passed to `emit`. */
export interface StreamChunk extends StreamPosition {
  /** The `id` of the invocation, or its `src` if it has no `id`. */
  readonly invocation: string;
  readonly event: AnyEventObject;
}

/** Where `stream` starts, and when it ends. */
export interface StreamOptions {
  /** Ends the stream without an error. */
  readonly signal?: AbortSignal;
  /**
   * The last chunk that the reader has, or one for each of up to 1,000 runs. Other runs start at offset 0.
   *
   * A run can be resumed for 90 seconds after its end, unless the actor moves or a buffer is full.
   *
   * @default none
   */
  readonly after?: StreamPosition | readonly StreamPosition[] | undefined;
}
