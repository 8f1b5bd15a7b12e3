/**
 * Runs the listeners of `sync.received` when the test has given the parent no document. An invented one would break
 * correct listeners, so each listener runs only until it reads the document, or until one of its calls fails.
 */
import { CommandError } from "../../base/errors.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import type { Node } from "../../node-api/node.js";
import type { UserErrors } from "../user-errors.js";

export function emitWithoutDocument(node: Node, core: NodeCore, errors: UserErrors): void {
  const missing = new Error(
    `nodePaths has no document for this listener: call synchronize() in the extend of standIns["${core.parentPath}"]`,
  );
  let reads = 0;
  const received = {
    version: 1,
    get document(): never {
      reads++;
      throw missing;
    },
  };
  errors.excuse((thrown) => {
    if (thrown instanceof CommandError) return true;
    if (reads === 0) return thrown === missing;
    // A listener may wrap the error, so each read excuses one of any kind.
    reads--;
    return true;
  });
  Object.defineProperty(node, "synced", { value: received });
  core.emitter.emit("sync.received", received);
}
