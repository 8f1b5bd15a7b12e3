/** A user's machine as its node knows it. Closures and table entries in its place would cost each child several kilobytes. */
import type { HandlerContext } from "../options/commands.js";

/** All but `receive` and `deliverDocuments` are members of `NodeService`. */
export interface HostedMachine {
  /** Handles a call that brings events. */
  receive(input: unknown, call: HandlerContext): unknown;
  /** Gives the machine the documents that have yielded, so that no call overtakes them. */
  deliverDocuments(): void;
  drain(): Promise<void>;
  endingCalls(): void;
  failing(): void;
  callFailed(): void;
}
