/** What an actor takes in, and the steps that wait for a commit. */
import type { AnyEventObject } from "xstate";
import type { Settlers } from "../../../base/async/settlers.js";
import type { Meta } from "../../../tree/protocol/messages.js";
import type { Sender } from "../../../statechart/steps/step-marks.js";
import type { Effect } from "../../statechart/durable-logic.js";
import type { InvocationReport } from "../../statechart/invocation.js";
import type { ActorPath } from "../../statechart/snapshot-codec.js";
import type { Creation } from "../../kind/create-option.js";
import type { HandoffType } from "../../kind/handoff-logic.js";
import type { StepSource } from "../../kind/views.js";
import type { StoredEntry } from "../../state/history.js";
import type { ActorFilter, QueueTrim } from "../../state/state.js";
import type { Validated } from "../checks.js";
import type { HandoffResult } from "../handoffs/handoff-port.js";
import type { CheckedMessage, EncodedMessage, Undeliverable } from "../messages/messages.js";
import type { ActorRecord } from "./record.js";
import type { Stopwatch } from "./stopwatch.js";
import type { Content } from "../views.js";
import type { Reply } from "../../../tree/protocol/reply.js";

export interface SentEvent {
  readonly event: unknown;
  readonly key?: string | undefined;
  /** The headers of the caller's trace. */
  readonly meta?: Meta | undefined;
  /** Who has sent the event, if that is known. */
  readonly sender?: Sender | null | undefined;
  /** What the actor must match for a `resume` or `delete` to apply. */
  readonly filter?: ActorFilter | undefined;
  /** The option `create` of `send`. */
  readonly create?: Creation | undefined;
  /** Shared by the events of one request. */
  readonly stopwatch?: Stopwatch | undefined;
}

export type CallType = "create" | "import" | "send" | "get" | "explain" | "resume" | "delete";

/** Takes the outcome of a call. */
export type Answered = Settlers<unknown>;

/** Takes the outcome of a call as a promise. */
export class PromisedAnswer<Answer> implements Answered {
  resolve: (answer: unknown) => void = ignore;
  reject: (error: unknown) => void = ignore;
  readonly promise = new Promise<Answer>((resolve, reject) => {
    this.resolve = resolve as (answer: unknown) => void;
    this.reject = reject;
  });
}

/** The stored entry of an ask with an idempotency key (`answers/answer-entries.ts`). */
export interface QuestionEntry {
  readonly askId: string;
  readonly asker: string;
  readonly type: string;
}

/** A caller's request. */
export class Call {
  readonly type: CallType;
  /**
   * The input of `create`, the snapshot of `import`, the event of `send` as `Validated`, whether `resume` discards, or
   * the `ExplainExtras` of `explain`.
   */
  argument: unknown;
  readonly key: string | undefined;
  /** The headers of the caller's trace. */
  readonly meta: Meta | undefined;
  readonly sender: Sender | null;
  readonly filter: ActorFilter | undefined;
  readonly create: Creation | undefined;
  readonly stopwatch: Stopwatch | undefined;
  /** It is applied only if this call has not failed. */
  readonly after: Call | undefined;
  /** Set only if it is an ask whose caller has given a key. */
  declare question?: QuestionEntry;
  /** An asynchronous schema has not answered yet. */
  isValidating = false;
  /** The storage has reported the key as used. */
  isDuplicate = false;
  /** The outcome of its latest step, or true if it was not admitted. */
  hasFailed = true;
  /** Null once it has its outcome. */
  #caller: Answered | null;

  constructor(
    type: CallType,
    { event, key, meta, sender = null, filter, create, stopwatch }: SentEvent,
    caller: Answered,
    after?: Call,
  ) {
    this.type = type;
    this.argument = event;
    this.key = key;
    this.meta = meta;
    this.sender = sender;
    this.filter = filter;
    this.create = create;
    this.stopwatch = stopwatch;
    this.after = after;
    this.#caller = caller;
  }

  resolve(answer: unknown): void {
    this.#takeCaller()?.resolve(answer);
  }

  reject(error: unknown): void {
    this.#takeCaller()?.reject(error);
  }

  #takeCaller(): Answered | null {
    const caller = this.#caller;
    this.#caller = null;
    return caller;
  }
}

function ignore(): void {}

/** A message from another actor. */
export interface Arrival extends CheckedMessage {
  readonly type: "message";
  /** The name of the counter that holds the last sequence number from its shard. */
  readonly counter: string;
  readonly sequence: number;
  /** The message before the schema was applied. */
  readonly original: Uint8Array;
  /** It is a post that creates its receiver. */
  readonly isCreation?: true;
}

/** The next messages of an actor's overflow. */
export interface OverflowPage {
  readonly type: "page";
  /** The number of the message before them. */
  readonly after: number;
  readonly messages: readonly CheckedMessage[];
}

/** The messages of an actor's overflow are numbered from 1, without gaps. */
export interface OverflowPosition {
  readonly last: number;
  /** Those up to this number have left. */
  readonly taken: number;
  /** Those up to this number were for an actor that has been deleted. */
  readonly orphaned: number;
}

export interface OverflowChange {
  /** After the step. */
  readonly position: OverflowPosition;
  readonly appended?: Uint8Array;
  readonly isTrimmed?: boolean;
}

/** An encoded entry for the queue of an ask with an idempotency key. */
export interface QueuedAnswer {
  readonly queue: string;
  readonly data: Uint8Array;
}

/** A change of an actor's bookkeeping that involves no step of its machine. */
export interface Amendment {
  readonly type: "amend";
  /** Returns its argument to change nothing. It may be called again after a rollback. */
  amend(head: ActorRecord): ActorRecord;
  /** Runs after the commit. */
  readonly done?: (() => void) | undefined;
}

/** The result of a task or run. Without `result`, it only asks whether the actor waits for that hand-off. */
export interface HandoffInput {
  readonly type: "handoff";
  readonly service: HandoffType;
  readonly id: string;
  readonly result: HandoffResult | undefined;
  /** The service does not have it, so it is started again. The answer is whether it was. */
  readonly isLost?: true;
  /** Runs after the commit. Null if this release cannot read the actor. */
  answer(isAwaited: boolean | null): void;
}

export type Input =
  | HandoffInput
  | Call
  | Amendment
  | Arrival
  | OverflowPage
  | { readonly type: "wake" }
  | {
      readonly type: "report";
      readonly incarnation: string;
      readonly serial: number;
      readonly report: InvocationReport;
      /** Of the result of a task or run. */
      readonly endedAtMs?: number | undefined;
      /** Too many bytes of earlier reports were waiting, so the run has failed. */
      readonly isOverrun?: boolean;
      /** Returns what is done instead if the step fails. */
      readonly remedy?: ((head: ActorRecord) => Change | undefined) | undefined;
      readonly meta: Meta | undefined;
    }
  | { readonly type: "local"; readonly incarnation: string; readonly path: ActorPath; readonly event: Validated };

export function isCall(input: Input | undefined): input is Call {
  return input instanceof Call;
}

/** What made a revision. */
export interface Cause {
  readonly source: StepSource;
  readonly event: AnyEventObject;
  /** It is a creation by a post or a message, which has no caller that could be rejected. */
  readonly isPosted?: boolean;
  /** The headers of the trace that the step continues. */
  readonly meta?: Meta | undefined;
  /** Of a call or a message, if it is known. It is not stored. */
  readonly sender?: Sender | null;
  /** Of a timer. */
  readonly dueAtMs?: number;
  /** The idempotency key of a caller's event. */
  readonly key?: string | undefined;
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

/** One change, or one answer without a change. Any prefix of a shard's steps can be committed, unless it ends with a joined step. */
export interface Step {
  readonly owner: StepOwner | undefined;
  /** Set on one step of each input. */
  readonly input?: Input | undefined;
  /** The actor after the step; null if it is deleted, and undefined if it is unchanged. */
  readonly record?: ActorRecord | null | undefined;
  readonly cause?: Cause | undefined;
  /** Its entry in the actor's history; null if it removes that history. */
  readonly entry?: StoredEntry | null | undefined;
  readonly key?: string | undefined;
  readonly effects?: readonly Effect[] | undefined;
  readonly messages?: readonly EncodedMessage[] | undefined;
  readonly deadLetters?: readonly Undeliverable[] | undefined;
  /** For the questions that the actor will not answer. */
  readonly refusals?: readonly Reply[] | undefined;
  readonly overflow?: OverflowChange | undefined;
  readonly answer?: QueuedAnswer | undefined;
  /** Of the queues of answers. */
  readonly trims?: readonly QueueTrim[] | undefined;
  /** It shares its commit with the next step. */
  readonly isJoined?: boolean;
  /** Runs after the commit and the effects. */
  readonly done?: (() => void) | undefined;
  /** Runs in place of `done` if the shard ends first. */
  readonly abandoned?: (() => void) | undefined;
}

/** A step before it is given to its actor. */
export interface Change extends Omit<Step, "owner" | "abandoned"> {
  /** For the answer to a caller's event. */
  readonly content?: Content | undefined;
  /** Only for an event from a caller or from another actor. */
  readonly isHandled?: boolean | undefined;
}
