/** A replica on PostgreSQL whose NATS server is split from its cluster, and still answers its clients. */
import { expect, it } from "vitest";
import { startApp } from "../../../src/app.js";
import { loggerFrom } from "../../../src/base/logging/logger.js";
import { sample } from "../../support/sample.js";
import { startNatsCluster } from "../../support/servers/nats-cluster.js";
import { findPostgres, startPostgres } from "../../support/servers/postgres.js";

it.each(sample(["silent", "broken"] as const, 1))(
  "moves to another server when the routes are %s, and rejoins",
  async (how) => {
    await using postgres = await startPostgres(await findPostgres());
    await using cluster = await startNatsCluster(3);
    const events: unknown[] = [];
    const logger = loggerFrom(() => (fields) => void events.push(Reflect.get(fields, "event")));
    const options = { name: "shop", storage: postgres.connectionString, failoverMs: 3_000 };
    await using root = await startApp({ ...options, nats: cluster.urls[0], logger: "silent" });
    await using replica = await startApp({ ...options, nats: cluster.urls[2], logger });
    await root.store.put("plan", "gold");

    cluster.isolate(2, how);
    await expect.poll(() => events).toContain("app.rootFound");
    expect((await replica.store.get("plan"))?.value).toBe("gold");
  },
);
