/** A backup of the actors' logs has their histories. */
import { join } from "node:path";
import { expect, test } from "vitest";
import { loadRelease } from "./releases.js";
import { dataFolder } from "./stored/stored-formats.js";
import { finishHistory, withOrders, writeHistory } from "./stored/stored-history.js";

test("a backup and a restore keep the history", async () => {
  const api = await loadRelease("current");
  await using data = await dataFolder();
  const [source, target] = [api.memoryLog(), api.memoryLog()];
  await withOrders(api, api.logActors(source, { shards: 1 }), writeHistory);
  for (const name of api.actorLogNames(["order"], { shards: 1 })) {
    await api.backupLog(name, { log: source, file: join(data.path, name) });
    await api.restoreLog(join(data.path, name), { log: target });
  }
  await expect(withOrders(api, api.logActors(target), finishHistory)).resolves.toBeUndefined();
});
