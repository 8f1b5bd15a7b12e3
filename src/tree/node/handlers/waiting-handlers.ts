/**
 * Whether a handler of a node waits for the very function that asks.
 *
 * A handler may wait for the end of its own node (`await node.stop()`), which waits for its handlers: neither would ever
 * come. V8 knows which asynchronous functions wait for the one that runs, and names them in stack traces ("at async …").
 * So the function that waits for a node's handlers bears the node's name, and a stop or a drain looks for it. Nobody else
 * does: a stack costs some microseconds. (AsyncLocalStorage knows where a call came from, not whether it is waited for, and
 * slows down every promise on Node 20.)
 *
 * Not found is who waits in a way that V8 does not see, such as a callback that resolves a promise, or two that wait for
 * one promise. Then the deadline decides.
 */
import { functionsOnStack } from "../../../base/async/async-stack.js";
import type { NodeCore } from "../core/core.js";

type Named = Pick<NodeCore, "path"> & { readonly options: Pick<NodeCore["options"], "treeId"> };

function nameOf({ path, options }: Named): string {
  return `handlers of ${options.treeId}/${path}`;
}

/** Gives a function that waits for handlers of a node the name by which it is found. */
export function waitingFor<Wait extends (...given: never[]) => Promise<void>>(core: Named, wait: Wait): Wait {
  return Object.defineProperty(wait, "name", { value: nameOf(core) });
}

/**
 * Whether a handler of the node, or of one below it in this process, waits for the asynchronous function that asks. To be
 * asked after an `await`: before, it is who called, whether or not he will wait.
 */
export function isAwaitedByHandler(core: Named): boolean {
  const name = nameOf(core);
  return functionsOnStack().some((each) => each === name || each?.startsWith(`${name}.`) === true);
}
