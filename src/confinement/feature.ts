/** Applies the option `confine` to what a node's children ask and claim. */
import type { Feature } from "../tree/node/node-parts.js";
import { noteGuards } from "./actor-rules.js";
import { Confinement } from "./confinement.js";
import { grantOf } from "./grant-of.js";

export const CONFINEMENT: Feature = {
  began: ({ core }) => noteGuards(core),
  requestGate: ({ core }, port) => (core.options.confine === null ? undefined : new Confinement(port)),
  distrusts: ({ core }, id) => grantOf(core, id) !== null,
};
