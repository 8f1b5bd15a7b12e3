/** The operations that every node has. They are called by `call`, and travel as `routing/built-in-lane.ts` says. */
import { SEQUENCE } from "../tree/protocol/sequence.js";
import { PROFILE, VIEW } from "../tree/protocol/view.js";
import { type BuiltIn, OPERATOR_BUILT_INS } from "../inspection/operating/operator-built-ins.js";
import { censusOf } from "../inspection/view/census.js";
import { recordingOf } from "../inspection/view/recording.js";
import { machineFailure } from "../machine-nodes/views/failures.js";
import { historyOf } from "../machine-nodes/views/history.js";
import { answerForAbsent } from "../machine-nodes/views/last-views.js";
import {
  type DetailQuestion,
  FOLLOW_MACHINE,
  type FollowQuestion,
  MACHINE_DETAIL,
} from "../machine-nodes/views/operations.js";
import type { NodeParts } from "../tree/node/node-parts.js";

export const BUILT_INS: Readonly<Record<string, BuiltIn<NodeParts>>> = {
  ...OPERATOR_BUILT_INS,
  [FOLLOW_MACHINE.command]: (node, input, { signal, child }) => {
    if (child !== undefined) return answerForAbsent(node, child);
    const history = historyOf(node.core);
    if (history === undefined) throw machineFailure("MACHINE_NOT_FOUND", "the node was created without a machine");
    node.core.machine?.deliverDocuments();
    return history.watchers.follow(input as FollowQuestion, signal);
  },
  [MACHINE_DETAIL.command]: ({ core }, input) => historyOf(core)?.detail(input as DetailQuestion) ?? null,
  [SEQUENCE]: (node, input) => recordingOf(node).answer(input),
  [VIEW]: (node, input, context) => censusOf(node).answer(input, context),
  [PROFILE]: ({ work }) => work.profile,
};
