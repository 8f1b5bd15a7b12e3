/** Lets callers and operators read a node's machine, and keeps the evidence of crashed machines for as long as their tree runs. */
import { nodeEnded, nodeStarted } from "../statechart/crash/evidence-store.js";
import { PREPARE_STOP, RestingMachines, type StopPreparation } from "../tree/node/ending/resting-machines.js";
import { untilTrue } from "../tree/node/ending/shutdown.js";
import { Forbidden } from "../tree/node/routing/built-in-lane.js";
import type { Feature, NodeParts } from "../tree/node/node-parts.js";
import { answerForCrashed } from "./views/crash-answers.js";
import { machineFailure } from "./views/failures.js";
import { historyOf } from "./views/history.js";
import { answerForAbsent } from "./views/last-views.js";
import { type DetailQuestion, FOLLOW_MACHINE, type FollowQuestion, MACHINE_DETAIL } from "./views/operations.js";

/** Longer than the usual stop of an application. */
const PREPARED_MS = 15_000;

export const MACHINES: Feature = {
  builtIns: {
    [FOLLOW_MACHINE.command]: (node, input, { signal, child }) => {
      if (child !== undefined) return answerForAbsent(node, child);
      const history = historyOf(node.core);
      if (history === undefined) throw machineFailure("MACHINE_NOT_FOUND", "the node was created without a machine");
      node.core.machine?.deliverDocuments();
      return history.watchers.follow(input as FollowQuestion, signal);
    },
    [PREPARE_STOP]: (node, input, { caller }) => prepareForSupervisor(node, caller, input as StopPreparation),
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

/** The node goes on as before if no stop follows, because its supervisor may have been killed. */
async function prepareForSupervisor(node: NodeParts, caller: string | null, input: StopPreparation): Promise<void> {
  const { core, uplink } = node;
  if (uplink?.isOwned !== true || caller !== core.parentPath) throw new Forbidden("only its supervisor may ask that");
  const subtree = new RestingMachines(node);
  const deadlineAtMs = core.now() + input.withinMs;
  const patience = { deadlineAtMs: () => deadlineAtMs, wait: core.wait.bind(core) };
  core.wait(() => subtree.resume(), input.withinMs + PREPARED_MS);
  if (input.step === "rest") return await subtree.comeToRest(patience);
  subtree.close(core.now() + input.quarterMs, patience);
  await untilTrue(core, () => !subtree.owesAnswers, patience);
}
