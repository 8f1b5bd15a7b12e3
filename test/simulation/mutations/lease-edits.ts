/** Bugs of the self-lease for the mutations of the simulation and of the chaos run. */
import type { Edit } from "./mutation.js";

export const IGNORES_ANCESTORS_LEASE: Edit = {
  file: "src/tree/node/runtime.ts",
  find: "return isValid && this.leaseChain.permits(call, nowMs);",
  replace: "return isValid;",
};

export const ASKS_ONLY_PARENT: Edit = {
  file: "src/tree/node/heartbeat/lease-chain.ts",
  find: "this.#parent === null ? this.#node : this.#parent.#head;",
  replace: "(this.#parent ?? this).#node;",
};
