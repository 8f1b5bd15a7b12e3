/** The tree's store as the state of the conformance suite. */
import { stores } from "../../../src/services.js";
import { storeState } from "../../../src/workflows/state/store-state.js";
import type { OpenBackend } from "../conformance/stage.js";

export const openStore: OpenBackend = async (root) => ({
  stateOf: storeState,
  effect: (name) => ({ type: "put", key: `effect/${name}`, value: name }),
  failingWrite: { type: "put", key: "", value: 1 },
  effects: async () =>
    (await stores(root).list("effect/")).entries.flatMap(({ value, version }) =>
      Array<string>(version).fill(value as string),
    ),
});
