/** A gate stands between a node and its children's calls and requests. It may reject, delay or rewrite each one. */
import type { CallSink } from "../../calls/call.js";
import type { StatusCall, StatusRequest } from "../../protocol/messages.js";
import type { ChildLink } from "../children/child-link.js";
import type { NodeCore } from "../core/core.js";

export type FromBelow = StatusRequest | StatusCall;

export interface RequestGate {
  take(link: ChildLink, message: FromBelow): void;
  /** Ends a call that still waits at the gate. Returns whether there was one. */
  cancel(link: ChildLink, requestId: string): boolean;
}

export interface GatePort {
  readonly core: NodeCore;
  /** Handles a call that has passed the gate. */
  dispatch(link: ChildLink, message: FromBelow, sink: CallSink): void;
  replyDown(link: ChildLink, requestId: string): CallSink;
  callerOf(link: ChildLink, message: FromBelow): string | null;
  /** Whether the handler of a request that has been answered still runs here. */
  isLate(link: ChildLink, requestId: string): boolean;
}
