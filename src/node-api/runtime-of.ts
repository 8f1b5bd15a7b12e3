/** Lets the higher layers reach the parts of the node or client that they run on. */
import { InvalidOptionError } from "../base/errors.js";
import { coreOf } from "../tree/node/core/endpoint-core.js";
import type { Endpoint } from "./node.js";
import type { NodeRuntime } from "../tree/node/runtime.js";

/** @throws InvalidOptionError */
export function runtimeOf(endpoint: Endpoint): NodeRuntime {
  const owner = coreOf(endpoint)?.owner;
  if (!owner) throw new InvalidOptionError("node", endpoint, "a running node or client of createNode or createClient");
  return owner as NodeRuntime;
}
