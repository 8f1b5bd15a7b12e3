/** Lets operators and tools see a node and act on it: its built-in operations, the trace, recordings and `inspect`. */
import type { Feature } from "../tree/node/node-parts.js";
import { SEQUENCE } from "../tree/protocol/sequence.js";
import { PROFILE, VIEW } from "../tree/protocol/view.js";
import { holdAgain } from "./operating/child-actions.js";
import { OPERATOR_BUILT_INS } from "./operating/operator-built-ins.js";
import { censusOf } from "./view/census.js";
import { inspectNode } from "./view/inspected-node.js";
import { recordingOf } from "./view/recording.js";
import { traceMessages } from "./view/trace.js";

export const INSPECTION: Feature = {
  builtIns: {
    ...OPERATOR_BUILT_INS,
    [SEQUENCE]: (node, input) => recordingOf(node).answer(input),
    [VIEW]: (node, input, context) => censusOf(node).answer(input, context),
    [PROFILE]: ({ work }) => work.profile,
  },
  inspector(node) {
    const { inspect } = node.core.options;
    return inspect === null ? undefined : inspectNode(node, inspect);
  },
  began: ({ core }) => traceMessages(core),
  // The neighbour's reader learns of this node only after the handshake.
  neighbourRecords(node) {
    const { core, coordinator, phase } = node;
    if (core.isClient || coordinator.isAvailable || core.tap?.isRecording === true) return;
    if (phase === "running") recordingOf(node).awaitReader();
  },
  childChanged(node, link) {
    if (link.state === "opening") holdAgain(node, link);
  },
};
