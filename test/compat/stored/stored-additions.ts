/** Fields without a format version of their own: declared limits, a barrier's crash, and a dead task that was handled. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { createMachine } from "xstate";
import type { App } from "../../../src/app.js";
import { queryOnce } from "../../support/servers/postgres-replica.js";
import type { Release } from "../entry-points.js";
import { assertMatches, TIMER_MS, until, WAIT } from "../expectations.js";
import { loadDump, writeDump } from "../postgres-dumps.js";
import { startShop } from "./stored-app.js";
import type { StoredFormat } from "./stored-formats.js";

const SYNCS = ["sync-1", "sync-2", "sync-3"];
const BARRIER = { participants: ["a", "b", "c"], timeoutMs: null };

function declare(api: Release, syncsMax: number) {
  const sync = api.task("sync", api.operation<null, void>(), { limit: { key: "partner", max: syncsMax } });
  const charge = api.task("charge", api.operation<null, void>(), { retry: { maxAttempts: 1 } });
  const machine = createMachine({
    initial: "charging",
    states: { charging: { invoke: { src: api.fromTask(charge), input: null, onError: "declined" } }, declined: {} },
  } as never);
  return { sync, charge, order: api.actorKind("order", machine) };
}

async function write(api: Release, storage: string): Promise<void> {
  const { sync, charge, order } = declare(api, 1);
  const tasks = { ...sync.handler(() => {}), ...charge.handler(() => Promise.reject(new Error("declined"))) };
  await using app = await startShop(api, storage, { actors: [order], tasks });
  for (const id of SYNCS) await app.tasks.create(sync, null, { id, delayMs: TIMER_MS });
  await app.actors.of(order.name).create("o-1");
  await app.actors.of(order.name).until("o-1", "declined", WAIT);
  await until(async () => (await app.tasks.list({ state: "dead" }))[0]?.isAwaited === false);
  await breakBarrier(api, app);
}

/** The process of `a` ends while `b` waits. */
async function breakBarrier(api: Release, { node }: App): Promise<void> {
  let child = node;
  await node.startChild({ id: "a", start: ({ path, transport }) => (child = api.createNode({ path, transport })) });
  const [ofChild, own] = [
    await api.barriers(child).open("loaded", BARRIER),
    await api.barriers(node).open("loaded", BARRIER),
  ];
  const arrivals = Promise.allSettled([ofChild.arrive({ participant: "a" }), own.arrive({ participant: "b" })]);
  await until(async () => (await own.describe()).arrived === 2);
  await node.terminateChild("a");
  await arrivals;
}

async function check(api: Release, storage: string): Promise<void> {
  const { sync, order } = declare(api, SYNCS.length);
  let running = 0;
  const tasks = sync.handler(async () => {
    running++;
    await until(async () => running === SYNCS.length);
  });
  await using app = await startShop(api, storage, { actors: [order], tasks });
  for (const id of SYNCS) await app.tasks.result(id, WAIT);
  assertMatches(await app.tasks.list({ state: "dead" }), [{ type: "charge", isAwaited: false }]);
  using barrier = await api.barriers(app.node).open("loaded", BARRIER);
  await Promise.all(BARRIER.participants.map((participant) => barrier.arrive({ participant, ...WAIT })));
}

/** The keys name the archives in frozen-additions. */
export const ADDITION_FORMATS: Readonly<Record<string, StoredFormat>> = {
  folder: {
    checkAfterMs: TIMER_MS,
    write: (api, folder) => write(api, `file:${join(folder, "data")}`),
    check: (api, folder) => check(api, `file:${join(folder, "data")}`),
  },
  postgres: {
    checkAfterMs: TIMER_MS,
    write: (api, folder) => writeDump(folder, (database) => write(api, database)),
    check: async (api, folder) => {
      const connectionString = await loadDump(folder);
      const dead = "select is_given_up from fractal_tree.task_records where state = 'dead'";
      assert.deepEqual(await queryOnce({ connectionString }, dead), [{ is_given_up: true }]);
      await check(api, connectionString);
    },
  },
};
