/** Lets callers and operators read a node's machine, and keeps the evidence of crashed machines for as long as their tree runs. */
import { nodeEnded, nodeStarted } from "../statechart/crash/evidence-store.js";
import type { Feature } from "../tree/node/node-parts.js";
import { answerForCrashed } from "./views/crash-answers.js";
import { machineFailure } from "./views/failures.js";
import { historyOf } from "./views/history.js";
import { answerForAbsent } from "./views/last-views.js";
import { type DetailQuestion, FOLLOW_MACHINE, type FollowQuestion, MACHINE_DETAIL } from "./views/operations.js";

export const MACHINES: Feature = {
  builtIns: {
    [FOLLOW_MACHINE.command]: (node, input, { signal, child }) => {
      if (child !== undefined) return answerForAbsent(node, child);
      const history = historyOf(node.core);
      if (history === undefined) throw machineFailure("MACHINE_NOT_FOUND", "the node was created without a machine");
      node.core.machine?.deliverDocuments();
      return history.watchers.follow(input as FollowQuestion, signal);
    },
    [MACHINE_DETAIL.command]: ({ core }, input) => historyOf(core)?.detail(input as DetailQuestion) ?? null,
  },
  answerForAbsent: ({ core }, call, target, { code, message }) =>
    answerForCrashed(core, call, target, { code, message }),
  began({ core }) {
    if (!core.isClient) nodeStarted(core);
  },
  closing({ core }, { hadBegun }) {
    if (hadBegun && !core.isClient) nodeEnded(core);
  },
};
