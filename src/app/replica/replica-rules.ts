/**
 * Exempts what replicas need of each other from an application's `authorize` and `confine`. A rule that was written and
 * tested with one replica would otherwise break the application when the second one starts.
 *
 * Both functions leave anything but a function to `createNode`, which rejects it.
 */
import { READ_LIVE } from "../../actors/directory/live-protocol.js";
import { POLL, RELAY, WATCH } from "../../actors/live/messages.js";
import type { NodeOptions, PassingCall } from "../../tree/node/options/options.js";
import { isReplicaPath, REPLICAS } from "../../tree/protocol/replica-path.js";

/** They keep a room whole, and count live actors. Events for a single actor remain subject to the rule. */
const AMONG_REPLICAS: ReadonlySet<string> = new Set([WATCH, POLL, RELAY, READ_LIVE]);

export function admittingReplicas(authorize: NodeOptions["authorize"]): Pick<NodeOptions, "authorize"> {
  return typeof authorize === "function" ? { authorize: (call) => isAmongReplicas(call) || authorize(call) } : {};
}

export function trustingReplicas(confine: NodeOptions["confine"]): Pick<NodeOptions, "confine"> {
  return typeof confine === "function" ? { confine: (id) => (id === REPLICAS ? "trusted" : confine(id)) } : {};
}

function isAmongReplicas({ caller, path, name }: PassingCall): boolean {
  return AMONG_REPLICAS.has(name) && isReplicaPath(caller) && isReplicaPath(path);
}
