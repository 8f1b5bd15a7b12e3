/** A process that cannot hear the others hosts the kind on the same database. The work must go on in one of the trees. */
import { LEASE_MS } from "../cluster.js";
import type { Scenario } from "../stage.js";

export const TWO_TREES: Scenario = {
  name: "two trees",
  settings: () => ({ isDeleting: false }),
  play: async (stage) => {
    const { cluster, database, workload, history, journal, clock } = stage;
    await stage.finishWork();
    // It ends only on a host that keeps the shard for several leases.
    await stage.settle(workload.send(stage.client, "a", "work", { ms: 3 * LEASE_MS }));
    const other = cluster.startApart();
    await clock.advance(LEASE_MS);
    await stage.eventually(() => history.unfinished());
    const { claims } = database;
    await clock.advance(2 * LEASE_MS);
    if (database.claims > claims) journal.violated("heals", "two trees go on taking each other's shards");
    if (!cluster.logged.has("actors.hostConflict")) journal.violated("reported", "no host reports the conflict");
    if (stage.random() < 0.5) other.process.kill();
    else void other.node?.stop();
  },
};
