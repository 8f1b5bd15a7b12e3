/** What the other parts of a node tell and ask the list of its machine's children. Only a node with such a list has one. */
import type { OutgoingCall } from "../../calls/call-entry.js";
import type { CallSink } from "../../calls/call.js";

export interface ChildListing {
  readonly calls: ListedCallGate;
  /** The node at this path has finished, has lost its session, or is being terminated. */
  ending(path: string): void;
  /** Starts this child now, if it is listed and only waits for its slice of a long list. */
  startEarly(id: string): void;
  /** Whether the entry with this id has not been started, so that a link of that id is its predecessor's. */
  isAwaited(id: string): boolean;
}

/** Keeps each call with the listed child that it is for. A `target` is a path below the node. */
export interface ListedCallGate {
  /** Calls `send` once the call's child has started, or rejects the call if that child is gone. */
  submit(call: OutgoingCall, target: string, send: () => void): void;
  /** Notes the child of a call that its caller may submit later. */
  reserve(call: OutgoingCall, target: string): void;
  /** Returns whether the call was waiting for its child. */
  cancel(id: string, sink: CallSink): boolean;
  /** Rejects the calls that wait for a child's first start. Call it once the node is stopping. */
  rejectWaiting(): void;
}
