/** The public type of `attach`. It must compile without the types of Node.js, where the two streams become `any`. */
// oxlint-disable typescript/ban-ts-comment, typescript/prefer-ts-expect-error, typescript/consistent-type-imports -- only this form reaches the declarations
import type { Node } from "../node-api/node.js";

/** What `attach` gets at each start of an `executable`. */
export interface AttachContext {
  /** The program's standard input. A stop closes it. */
  /** @ts-ignore */
  readonly stdin: import("node:stream").Writable;
  /** The program's standard output. Read it, or the program blocks once the pipe is full. */
  /** @ts-ignore */
  readonly stdout: import("node:stream").Readable;
  /** The node at the child's path. Add handlers with `serve`; the node starts when `attach` has resolved. */
  readonly node: Node;
  /** Aborts when the program has ended. */
  readonly signal: AbortSignal;
}
