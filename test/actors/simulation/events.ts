/** The events and the context of the simulated actors. */

/**
 * What callers send. `arm` starts an `after`, `remind` a delayed event, `work` a promise, `hire` an invoked machine and
 * `spawn` a spawned one; the type after each of these cancels it. `tell` sends messages. `echo` causes `own` events
 * with `self.send`, and `stream` with a callback. The step of `fail` throws, and that of `bloat` is too large to store.
 */
export type CallType =
  | "add"
  | "fail"
  | "bloat"
  | "arm"
  | "disarm"
  | "remind"
  | "forget"
  | "work"
  | "abandon"
  | "hire"
  | "dismiss"
  | "spawn"
  | "stop"
  | "tell"
  | "echo"
  | "stream"
  | "finish";

export interface Details {
  /** The length of a timer or an invocation. */
  readonly ms?: number;
  /** The receiver of a `tell`, the sender of a `message`, or the `op` to `forget` or `stop`. */
  readonly other?: string;
  /** How many messages or `own` events it causes. @default 2 */
  readonly count?: number;
  /** How often each message is sent back and forth after it has arrived. @default 0 */
  readonly replies?: number;
  /** The size of each message that it causes. @default 0 */
  readonly paddingBytes?: number;
}

export interface RecorderEvent extends Details {
  readonly type: CallType | "alarm" | "reminder" | "result" | "message" | "progress" | "report" | "own";
  /** Names the call that caused the event. With the type, it is unique in a run. */
  readonly op: string;
  /** Makes a message large. It is not recorded. */
  readonly padding?: string;
}

/** An event that was applied, and the time on its host's clock. */
export interface Entry extends RecorderEvent {
  readonly atMs: number;
}

export interface RecorderInput {
  readonly id: string;
  /** Names the call that created the actor, and so tells it from a deleted one with the same id. */
  readonly life: string;
  /** Makes the context large. */
  readonly ballast: string;
}

/** An event, and the actor that applied it. */
export interface Applied extends Pick<RecorderInput, "id" | "life"> {
  readonly event: RecorderEvent;
}

export interface RecorderContext extends RecorderInput {
  readonly log: readonly Entry[];
  readonly alarm: RecorderEvent | null;
  readonly blank: { readonly field: undefined };
  /** How many fields the last step found in `blank`. */
  readonly blankFields: number;
}

export function nameOf({ type, op }: RecorderEvent): string {
  return `${type} ${op}`;
}

/** The messages that an actor sends to `event.other` when it applies the event, in order. */
export function messagesOf(event: RecorderEvent, sender: string): readonly RecorderEvent[] {
  const { type, op, count = 2, replies = 0, paddingBytes = 0 } = event;
  const message = (name: string, left: number): RecorderEvent => ({
    type: "message",
    op: name,
    other: sender,
    ...(left > 0 && { replies: left }),
    ...(paddingBytes > 0 && { paddingBytes, padding: "x".repeat(paddingBytes) }),
  });
  if (type === "message") return replies > 0 ? [message(`${op}r`, replies - 1)] : [];
  if (type !== "tell" && type !== "fail") return [];
  return Array.from({ length: count }, (_, place) => message(`${op}.${place + 1}`, replies));
}
