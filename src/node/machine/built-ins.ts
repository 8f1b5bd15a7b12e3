/** The built-in operations that read a node's machine. */
import type { OperatedNode } from "../operating/operated-node.js";
import type { BuiltInContext } from "../routing/built-in-lane.js";
import { historyOf, machineFailure } from "./history.js";
import { answerForAbsent } from "./last-views.js";
import { FOLLOW_MACHINE, type FollowQuestion, MACHINE_DETAIL, type DetailQuestion } from "./operations.js";

type BuiltIn = (node: OperatedNode, input: unknown, context: BuiltInContext) => unknown;

export const MACHINE_BUILT_INS: Readonly<Record<string, BuiltIn>> = {
  [FOLLOW_MACHINE.command]: (node, input, { signal, child }) => {
    if (child !== undefined) return answerForAbsent(node, child);
    const history = historyOf(node.core);
    if (history === undefined) throw machineFailure("MACHINE_NOT_FOUND", "the node was created without a machine");
    return history.follow(input as FollowQuestion, signal);
  },
  [MACHINE_DETAIL.command]: ({ core }, input) => historyOf(core)?.detail(input as DetailQuestion) ?? null,
};
