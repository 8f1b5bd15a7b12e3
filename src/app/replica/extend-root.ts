/** Gives a new root to the option `parts.root.extend`, through which an application reaches the nodes below its root. */
import { InvalidOptionError } from "../../base/errors.js";
import { textOf } from "../../base/mishaps.js";
import type { Node } from "../../node-api/node.js";
import { runtimeOf } from "../../node-api/runtime-of.js";
import type { ResolvedAppOptions } from "../options/options.js";

const OPTION = "parts.root.extend";

/** A root that is only half extended must not lead, so it is stopped. @throws InvalidOptionError if `extend` throws */
export function extendRoot(root: Node, { parts }: ResolvedAppOptions): void {
  const extend: unknown = parts.root?.extend;
  if (typeof extend !== "function") return;
  try {
    // The rejection of an async function would otherwise end the process.
    Promise.resolve(extend(root)).catch((error: unknown) => runtimeOf(root).core.complain(OPTION, error));
  } catch (cause) {
    void root.stop({ reason: `${OPTION} threw` });
    const error = new InvalidOptionError(
      OPTION,
      extend,
      "a function that does not throw",
      `but it threw: ${textOf(cause)}`,
    );
    throw Object.assign(error, { cause });
  }
}
