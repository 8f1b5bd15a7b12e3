import { expect, it } from "vitest";
import { type Scenario, Stage } from "../simulation/stage.js";

// A successor with the same path claims the shards while the old host still waits for its promise. The old host then
// cannot remove its crash mark, so each deploy counted as a crash.
it.each([1, 5])("counts no deploy at the same path as a crash, with interruptionsMax %i", async (interruptionsMax) => {
  const kind = { interruptionsMax, finishTimeoutMs: 100 };
  const scenario: Scenario = {
    name: "deploys",
    settings: () => ({ shards: 1, isDeleting: false, kind }),
    play: async () => {},
  };
  const stage = new Stage(1, scenario);
  const { cluster, clock, history, workload } = stage;
  await stage.start();
  for (const host of cluster.hosts.slice(1)) cluster.retire(host);
  await stage.finishWork();
  await stage.settle(workload.send(stage.client, "a", "work", { ms: 5_000 }));
  for (let deploys = 0; deploys < 8; deploys++) {
    cluster.start("h0");
    await clock.advance(1_000);
  }
  await stage.finishWork();
  expect(history.actors.get("a")?.log.map(({ type }) => type)).toEqual(["work", "result"]);
  expect(stage.journal.broken).toEqual([]);
});
