/** What a caller knows of ways that skip the tree. A node has none until an answer offers one to a feature. */
import type { OutgoingCall } from "../../calls/call-entry.js";
import type { FallbackReason } from "../options/activity.js";

export interface Shortcuts {
  /** Returns false if the call to this path from the root has to go through the tree. */
  submit(call: RoutableCall, path: string): boolean;
  /** Whether some calls would succeed without the parent. */
  readonly hasUsableRoute: boolean;
}

/** A call that may take a shortcut. */
export interface RoutableCall extends OutgoingCall {
  /** How it was sent last: directly, or through the tree for a reason. Null where no shortcut is known. */
  route: "direct" | FallbackReason | null;
  /** Set if it is made in the name of a descendant. */
  readonly sharer: Sharer | null;
  /** Set while a shortcut has the call; cancel it there. */
  directCall: { cancel(): void } | null;
  /** Called before an outcome that reports this loss as a crash. */
  lostWith(loss: MemberLoss): void;
}

/** The descendant in whose name a call is made. */
export interface Sharer {
  readonly path: string;
  /** Null if it never calls by itself. */
  readonly caller: { askForTicket(group: string, operation: string): void } | null;
}

/** The loss of a target with calls in hand. One that returns was only cut off. */
export interface MemberLoss {
  hasReturned: boolean;
}
