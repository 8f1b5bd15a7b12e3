/** What `doctor` says about fast recovery. */
import { expect, it } from "vitest";
import { startApp } from "../../../src/app.js";
import type { Finding } from "../../../src/cli/doctor/finding.js";
import { checkRecovery } from "../../../src/cli/doctor/recovery.js";
import { startPgBouncer } from "../../support/servers/pgbouncer.js";
import { managedServer } from "./server.js";

it("finds fast recovery on with a list of hosts, and off for a replica behind a pooler", async () => {
  const { url, poolOf, postgres, proxy } = await managedServer();
  const pool = poolOf();
  const check = (): Promise<readonly Finding[]> => checkRecovery(pool, "fractal_tree");
  const options = { name: "shop", logger: "silent" } as const;
  await using _ = await startApp({ ...options, storage: url.replace("@", `@127.0.0.1:${proxy.port},`) });
  await expect.poll(check).toMatchObject([{ status: "ok" }]);
  await using pooler = await startPgBouncer(postgres);
  await using pooled = await startApp({ ...options, storage: pooler.connectionString, listenUrl: url });
  const found: unknown = expect.stringMatching(/off for 1 of 2 replicas.*pooler/);
  await expect.poll(check).toMatchObject([{ status: "warn", found }]);
  await pooled.stop();
  expect(await check()).toMatchObject([{ status: "ok" }]);
});
