/** The operations that every node has. They are called by `call`, and travel as `routing/built-in-lane.ts` says. */
import { SEQUENCE } from "../protocol/sequence.js";
import { PROFILE, VIEW } from "../protocol/view.js";
import { MACHINE_BUILT_INS } from "./machine/built-ins.js";
import { OPERATOR_BUILT_INS } from "./operating/operator-built-ins.js";
import type { BuiltInContext } from "./routing/built-in-lane.js";
import { censusOf } from "./view/census.js";
import { recordingOf } from "./view/recording.js";
import type { NodeParts } from "./node-parts.js";

/** Its input is whatever the caller sent. */
type BuiltIn = (node: NodeParts, input: unknown, context: BuiltInContext) => unknown;

export const BUILT_INS: Readonly<Record<string, BuiltIn>> = {
  ...OPERATOR_BUILT_INS,
  ...MACHINE_BUILT_INS,
  [SEQUENCE]: (node, input) => recordingOf(node).answer(input),
  [VIEW]: (node, input, context) => censusOf(node).answer(input, context),
  [PROFILE]: ({ work }) => work.profile,
};
