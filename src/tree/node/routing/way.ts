/** A way from this node to others: down to a child, up to the parent, or to its own handlers. */
import type { OutgoingCall } from "../../calls/call-entry.js";
import type { CallSink } from "../../calls/call.js";

/** Takes calls, and answers each through its sink. */
export interface Way {
  /** `target` is as `Destination` has it. */
  submit(call: OutgoingCall, target: string): void;
  /** Takes note of a call that is made now, and may be submitted later. */
  reserve?(call: OutgoingCall, target: string): void;
  cancel(id: string, target: string, sink: CallSink): void;
}

/** How a call gets to one node. */
export interface Destination {
  readonly way: Way;
  /** Up it is the path from the root, down the path below this node, and empty for this node itself. */
  readonly target: string;
  /** The node is neither this one nor below it. */
  readonly isElsewhere: boolean;
}
