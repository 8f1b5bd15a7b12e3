/**
 * A new version writes one actor, and is withdrawn from all hosts. Messages to the other actors must go on. Those to the
 * newer actor must wait for it, in order, until the new version is back.
 */
import { CALM_MS, type Scenario } from "../stage.js";

export const ROLLBACK: Scenario = {
  name: "rollback",
  settings: () => ({ isDeleting: false }),
  play: async (stage) => {
    const { cluster, workload, callers, client } = stage;
    await stage.finishWork();
    const newer = stage.pick(["a", "b", "c"]);
    const others = ["a", "b", "c"].filter((id) => id !== newer);
    // Two hosts are enough, and one is cheaper to replace.
    for (const host of cluster.hosts.slice(stage.pick([1, 2]))) cluster.retire(host);
    cluster.version = 3;
    await stage.deploy();
    await stage.settle(callers.get(client, newer, CALM_MS));
    cluster.version = 1;
    await stage.deploy();
    const hasFaults = stage.random() < 0.3;
    if (hasFaults) stage.storage.faultRate = 0.1;
    await stage.shake(8, 0, () => {
      const other = stage.pick([newer, newer, ...others]);
      void workload.send(client, stage.pick(others), "tell", { other, replies: stage.pick([0, 1]) });
    });
    stage.storage.faultRate = 0;
    await stage.finishWork();
    cluster.version = 3;
  },
};
