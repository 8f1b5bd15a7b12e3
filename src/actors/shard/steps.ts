/** What an actor takes in, and the steps that wait for a commit. */
import type { AnyEventObject } from "xstate";
import type { Meta } from "../../protocol/messages.js";
import type { Effect } from "../../statechart/durable-logic.js";
import type { InvocationReport } from "../../statechart/invocation.js";
import type { ActorPath } from "../../statechart/snapshot-codec.js";
import type { StepSource } from "../kind/views.js";
import type { Validated } from "./checks.js";
import type { EncodedMessage, Undeliverable } from "./messages.js";
import type { ActorRecord } from "./record.js";

/** A caller's request. */
export interface Call {
  readonly type: "create" | "send" | "get" | "explain" | "resume" | "delete";
  /** The input of `create`, the event of `send` as `Validated`, or whether `resume` discards. */
  argument: unknown;
  /** An asynchronous schema has not answered yet. */
  isValidating: boolean;
  readonly key: string | undefined;
  /** The headers of the caller's trace. */
  readonly meta: Meta | undefined;
  /** The storage has reported the key as used. */
  isDuplicate: boolean;
  /** The outcome of its latest step, or true if it was not admitted. */
  hasFailed: boolean;
  /** It is applied only if this call has not failed. */
  readonly after: Pick<Call, "hasFailed"> | undefined;
  resolve(answer: unknown): void;
  reject(error: Error): void;
}

/** A message from another actor. */
export interface Arrival {
  readonly type: "message";
  /** The name of the counter that holds the last sequence number from its shard. */
  readonly counter: string;
  readonly sequence: number;
  readonly data: Uint8Array;
  /** Why it is a dead letter, whatever the state of its receiver. */
  readonly problem: string | null;
}

export type Input =
  | Call
  | Arrival
  | { readonly type: "wake" }
  | {
      readonly type: "report";
      readonly incarnation: string;
      readonly serial: number;
      readonly report: InvocationReport;
      readonly meta: Meta | undefined;
    }
  | { readonly type: "local"; readonly incarnation: string; readonly path: ActorPath; readonly event: Validated };

export function isCall(input: Input | undefined): input is Call {
  return input !== undefined && "resolve" in input;
}

/** What made a revision. */
export interface Cause {
  readonly source: StepSource;
  readonly event: AnyEventObject;
  readonly dueAtMs?: number;
  /** The headers of the trace that the step continues. */
  readonly meta?: Meta | undefined;
}

/** The actor of a step, as the committer sees it. */
export interface StepOwner {
  readonly id: string;
  committed(step: Step): void;
  /** Forgets all uncommitted steps. */
  rollBack(): void;
  /** Takes the input of a step that was rolled back. Without an input, it does what is due. */
  replay(input: Input | undefined): void;
}

/** One change, or one answer without a change. Any prefix of a shard's steps can be committed. */
export interface Step {
  readonly owner: StepOwner | undefined;
  /** Set on one step of each input. */
  readonly input?: Input | undefined;
  /** The actor after the step; null if it is deleted, and undefined if it is unchanged. */
  readonly record?: ActorRecord | null | undefined;
  readonly cause?: Cause | undefined;
  readonly key?: string | undefined;
  readonly effects?: readonly Effect[] | undefined;
  readonly messages?: readonly EncodedMessage[] | undefined;
  readonly deadLetters?: readonly Undeliverable[] | undefined;
  /** Runs after the commit and the effects. */
  readonly done?: (() => void) | undefined;
  /** Runs in place of `done` if the shard ends first. */
  readonly abandoned?: (() => void) | undefined;
}
