/** Release 13405a03 knows no history. It shares a storage with this one, without harm to it. */
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { ActorState } from "../../src/actors.js";
import type { Release } from "./entry-points.js";
import { stopPostgres, writeDump } from "./postgres-dumps.js";
import { loadRelease, PREVIOUS } from "./releases.js";
import { dataFolder } from "./stored-formats.js";
import { finishHistory, withOrders, writeHistory } from "./stored-history.js";

let current: Release;
let previous: Release;
beforeAll(
  async () => void ([current, previous] = await Promise.all([loadRelease("current"), loadRelease("13405a03")])),
);
afterAll(stopPostgres);

async function rollBackAndForth(stateOf: (api: Release) => ActorState): Promise<unknown[]> {
  const revisions: unknown[] = [];
  await withOrders(previous, stateOf(previous), (orders) => orders.create("older"), false);
  await withOrders(current, stateOf(current), async (orders) => {
    for (const id of ["kept", "replaced"]) await orders.create(id);
  });
  const rolledBack: Parameters<typeof withOrders>[2] = async (orders) => {
    await orders.send("kept", { type: "pay" });
    await orders.delete("replaced");
    await orders.create("replaced");
  };
  await withOrders(previous, stateOf(previous), rolledBack, false);
  await withOrders(current, stateOf(current), async (orders) => {
    for (const id of ["older", "kept", "replaced"]) {
      await orders.send(id, { type: "note" });
      revisions.push((await orders.history(id)).map(({ revision }) => revision));
    }
  });
  return revisions;
}

test("in PostgreSQL, the steps of release 13405a03 only leave gaps", async () => {
  await using data = await dataFolder();
  await writeDump(data.path, async (connectionString) => {
    expect(await rollBackAndForth((api) => api.postgresActors({ connectionString, shards: 1 }))).toEqual([
      [2],
      [1, 3],
      [2],
    ]);
  });
});

test("in a log, the steps of release 13405a03 only leave gaps", async () => {
  const log = current.memoryLog();
  expect(await rollBackAndForth((api) => api.logActors(log, { shards: 1 }))).toEqual([[2], [1, 3], [2]]);
});

async function ignoreInTurns(stateOf: (api: Release) => ActorState): Promise<void> {
  const old = await loadRelease("ca6f2a5a");
  await withOrders(old, stateOf(old), (orders) => orders.create("o-1"));
  for (const api of [current, old])
    await withOrders(api, stateOf(api), (orders) => orders.send("o-1", { type: "note" }));
  await withOrders(old, stateOf(old), async (orders) => expect(await orders.history("o-1")).toHaveLength(3));
  await withOrders(current, stateOf(current), async (orders) => {
    await orders.send("o-1", { type: "pay" });
    const entries = await orders.history("o-1");
    expect(entries.map(({ isHandled }) => isHandled)).toEqual([undefined, false, undefined, true]);
  });
}

test("0.4.0 reads and continues a history with isHandled, in a log and in PostgreSQL", async () => {
  expect.assertions(4);
  const log = current.memoryLog();
  await ignoreInTurns((api) => api.logActors(log, { shards: 1 }));
  await using data = await dataFolder();
  await writeDump(data.path, (connectionString) =>
    ignoreInTurns((api) => api.postgresActors({ connectionString, shards: 1 })),
  );
});

test.for(["current", PREVIOUS])("a backup and restore by %s keep the history", async (release) => {
  const { backupLog, restoreLog } = await loadRelease(release);
  await using data = await dataFolder();
  const [source, target] = [current.memoryLog(), current.memoryLog()];
  await withOrders(current, current.logActors(source, { shards: 1 }), writeHistory);
  for (const name of current.actorLogNames(["order"], { shards: 1 })) {
    await backupLog(name, { log: source, file: join(data.path, name) });
    await restoreLog(join(data.path, name), { log: target });
  }
  await expect(withOrders(current, current.logActors(target), finishHistory)).resolves.toBeUndefined();
});
