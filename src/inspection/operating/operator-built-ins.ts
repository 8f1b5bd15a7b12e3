/** The built-in operations for operators, and who may call those that change something. */
import { record } from "../../base/option-checks.js";
import { isAmongClients } from "../../tree/protocol/client-path.js";
import type { Incident } from "../incident.js";
import { assertPath } from "../../tree/protocol/path.js";
import { isFromAbove } from "../../tree/node/routing/authorization.js";
import { type BuiltInContext, Forbidden } from "../../tree/node/routing/built-in-lane.js";
import { act } from "./actions.js";
import { GIVE_BACK, restart } from "./child-actions.js";
import { detailOf } from "./detail.js";
import { fittingLast } from "./fitting.js";
import { nodeOperations } from "./node-operations.js";
import { recordAction, toActionRecord } from "./record.js";
import type { NodeParts } from "../../tree/node/node-parts.js";
import type { BuiltIn } from "../../tree/node/feature.js";
import { incidentLog } from "./incidents.js";

export const OPERATOR_BUILT_INS: Readonly<Record<string, BuiltIn<NodeParts>>> = {
  [nodeOperations.detail.command]: detailOf,
  [nodeOperations.incidents.command]: incidentsOf,
  [nodeOperations.recover.command]: guarded(act.bind(null, "recover")),
  [nodeOperations.drain.command]: guarded(act.bind(null, "drain")),
  [nodeOperations.hold.command]: guarded(act.bind(null, "hold")),
  [nodeOperations.release.command]: guarded(act.bind(null, "release")),
  [nodeOperations.restart.command]: (node, input, context) =>
    (context.child === undefined ? restart : guarded(restart))(node, input, context),
  [GIVE_BACK]: giveBack,
  // Every node may use the services, and so it may say that it did.
  [nodeOperations.record.command]: (node, input, { caller }) =>
    recordAction(node, toActionRecord(input, node.core.path), caller),
};

function incidentsOf(node: NodeParts, input: unknown): readonly Incident[] {
  const { core } = node;
  const { path = core.path } = record<{ readonly path?: string }>("input", input ?? {});
  assertPath("path", path);
  return fittingLast(incidentLog.of(node)?.list(path) ?? [], core.maxBodyBytes());
}

function giveBack({ core, work }: NodeParts, _input: unknown, { caller }: BuiltInContext): void {
  if (!isFromAbove(core, caller)) throw new Forbidden(`${core.path} gives calls back only to its pool`);
  work.executor.refuseHeld("UNAVAILABLE", "it was given back to the pool");
}

/** A worker's credentials must not be enough to halt another branch. The node's `authorize`, asked by now, only narrows this. */
function guarded(action: BuiltIn<NodeParts>): BuiltIn<NodeParts> {
  return (node, input, context) => {
    const { core } = node;
    const { caller } = context;
    if (isFromAbove(core, caller) || isAmongClients(caller ?? "")) return action(node, input, context);
    const who = caller ?? "an unidentified node";
    throw new Forbidden(`${core.path} takes actions from its ancestors and from clients, not from ${who}`);
  };
}
