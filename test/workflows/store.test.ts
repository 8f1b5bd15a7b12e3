/** The conformance suite on the tree's store, and what is the store's own. */
import { describe, expect, it } from "vitest";
import { wholeStore } from "../../src/coordination/store/store.js";
import { storeState } from "../../src/workflows/state/store-state.js";
import { awaitMany, testAwaited } from "./conformance/awaited.js";
import { testPort } from "./conformance/port.js";
import { testRuns } from "./conformance/runs.js";
import { testScheduling } from "./conformance/scheduling.js";
import { type OpenBackend, openStage } from "./conformance/stage.js";

const open: OpenBackend = async (root) => ({
  stateOf: storeState,
  effect: (name) => ({ type: "put", key: `effect/${name}`, value: name }),
  failingWrite: { type: "put", key: "", value: 1 },
  effects: async () =>
    (await wholeStore(root).list("effect/")).entries.flatMap(({ value, version }) =>
      Array<string>(version).fill(value as string),
    ),
});

describe("the port", () => {
  testPort(open);
});
describe("runs", () => {
  testRuns(open);
});
describe("scheduling", () => {
  testScheduling(open);
});
describe("awaited runs", () => {
  testAwaited(open);

  it.each([
    ["is too long to read", 10, (place: number) => `ft/workflows/run/other-${place}`],
    ["is forgotten", 110, (place: number) => `other/${place}`],
  ])(
    "notices ends while the history since the last poll %s, and later reads nothing again",
    async (_, writes, keyOf) => {
      const { root, poll, end } = await awaitMany(open);
      const keys = Array.from({ length: 50 }, (_key, place) => keyOf(place));
      const success = keys.map((key) => ({ type: "put", key, value: 1 }) as const);
      const removal = success.map(({ key }) => ({ type: "delete", key }) as const);
      for (let written = 0; written <= writes; written++) {
        await wholeStore(root).transaction({ success });
        await wholeStore(root).transaction({ success: removal });
      }
      for (let place = 0; place < 12; place++) {
        await end(place);
        const { read, told } = await poll();
        expect(told).toEqual([`${place} completed`]);
        if (place === 0) expect(read).toBe(120);
      }
      expect(await poll()).toEqual({ read: 0, told: [] });
    },
  );
});

it("leaves no key of a deleted run, or of an orchestrator that has closed", async () => {
  const { flows, root } = await openStage(open, { executors: { a: () => "x".repeat(7_000) }, maxParallel: 1 });
  const { id } = await flows.run([{ id: "a", map: { over: Array(120).fill(0) } }]);
  expect((await wholeStore(root).health()).keys).toBeGreaterThan(120);
  await flows.delete(id);
  await flows.close();
  expect((await wholeStore(root).list()).entries).toEqual([]);
});
