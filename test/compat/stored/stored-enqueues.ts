/** Tasks of `enqueueTask` that the queue has taken, has taken ahead of their turn, or has had no room for. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type AnyStateMachine, createMachine } from "xstate";
import { PATIENCE_MS } from "../../support/patience.js";
import type { Release } from "../entry-points.js";
import { loadDump, writeDump } from "../postgres-dumps.js";
import type { StoredFormat } from "./stored-formats.js";

/** The queue has room for two mails, and the text message overtakes the others. */
const SENT = [
  ["mail", "taken 1"],
  ["mail", "taken 2"],
  ["mail", "unsent 1"],
  ["mail", "unsent 2"],
  ["sms", "ahead"],
] as const;

/** The root's log is in the folder. So are the actors, unless there is a database. */
async function openShop(api: Release, machine: AnyStateMachine, folder: string, connectionString?: string) {
  const kind = api.actorKind("order", machine);
  const log = api.raftLog({ dir: join(folder, "raft") });
  const hosted = api.hosting(log, { tasks: { tasksMax: 2, reserveMax: 2 } });
  const transport = api.memoryTransport();
  const node = api.createNode({ path: "shop", transport, commandTimeoutMs: PATIENCE_MS, ...hosted });
  await node.start();
  const state =
    connectionString === undefined
      ? api.logActors(log, { shards: 1 })
      : api.postgresActors({ connectionString, shards: 1 });
  await api.actors(node).host([kind], { state });
  return {
    tasks: api.tasks(node),
    orders: api.actors(node).of(kind),
    async [Symbol.asyncDispose]() {
      await node.stop();
      await state.close();
      await log.close();
    },
  };
}

async function write(api: Release, folder: string, connectionString?: string): Promise<void> {
  const entry = SENT.map(([type, text]) =>
    api.enqueueTask(api.task(type, api.operation<string, void>()), text, { priority: 3 }),
  );
  await using shop = await openShop(api, createMachine({ entry }), folder, connectionString);
  await shop.orders.create("o");
  while ((await shop.tasks.list({ type: "sms" })).length === 0) await sleep(20);
  assert.equal((await shop.tasks.list()).length, 3);
}

async function check(api: Release, folder: string, connectionString?: string): Promise<void> {
  await using shop = await openShop(api, createMachine({}), folder, connectionString);
  const { orders, tasks } = shop;
  const echo = ({ input }: { readonly input: unknown }): unknown => input;
  await tasks.work({ mail: echo, sms: echo });
  while ((await orders.explain("o")).undelivered.length > 0) await sleep(20);
  while ((await tasks.list({ state: "completed" })).length < SENT.length) await sleep(20);
  const all = await Promise.all((await tasks.list()).map(({ id }) => tasks.get(id)));
  assert.deepEqual(
    all.map((task) => `${task?.type} ${String(task?.result)} ${task?.priority}`).toSorted(),
    SENT.map(([type, text]) => `${type} ${text} 3`),
  );
}

/** The keys name the archives in frozen-enqueues. */
export const ENQUEUE_FORMATS: Readonly<Record<string, StoredFormat>> = {
  raft: { write: (api, folder) => write(api, folder), check: (api, folder) => check(api, folder) },
  postgres: {
    write: (api, folder) => writeDump(folder, (database) => write(api, folder, database)),
    check: async (api, folder) => check(api, folder, await loadDump(folder)),
  },
};
