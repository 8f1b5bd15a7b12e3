/** Actors whose tasks and runs have not started, are waiting, or have ended: one release writes them, another continues. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { assign, createMachine } from "xstate";
import { PATIENCE_MS } from "../../support/patience.js";
import type { Release } from "../entry-points.js";
import { WAIT } from "../expectations.js";
import { loadDump, writeDump } from "../postgres-dumps.js";
import type { StoredFormat } from "./stored-formats.js";

const TASKS = ["ended task", "waiting task", "unsent task"];
const RUNS = ["ended run", "waiting run"];

/** The root's log is in the folder. So are the actors and the runs, unless there is a database. */
async function openShop(api: Release, folder: string, connectionString?: string) {
  const render = api.task("render", api.operation<string, string>());
  const review = api
    .workflow("review", api.operation<{ id: string }, object>())
    .firstOf("review", { approved: api.payload() })
    .returns(({ variable }) => variable("id") as never);
  const invoking = (src: object, input: (id: string) => unknown): object => ({
    invoke: {
      src,
      input: ({ event }: { readonly event: { readonly id: string } }) => input(event.id),
      onDone: { target: "done", actions: assign(({ event }) => ({ output: event["output"] })) },
    },
  });
  const states = {
    idle: { on: { task: "task", run: "run" } },
    task: invoking(api.fromTask(render), (id) => id),
    run: invoking(api.fromWorkflow(review), (id) => ({ id })),
    done: {},
  };
  const kind = api.actorKind("order", createMachine({ context: {}, initial: "idle", states } as never));
  const log = api.raftLog({ dir: join(folder, "raft") });
  const hosted = api.hosting(log, { tasks: { tasksMax: 2, endedMs: 1 } });
  const node = api.createNode({
    path: "shop",
    transport: api.memoryTransport(),
    commandTimeoutMs: PATIENCE_MS,
    ...hosted,
  });
  await node.start();
  const runs = connectionString === undefined ? undefined : api.postgresState({ connectionString });
  const flows = api.workflows(node, { pollMs: 20, ...(runs && { state: runs }) });
  const state =
    connectionString === undefined
      ? api.logActors(log, { shards: 1 })
      : api.postgresActors({ connectionString, shards: 1 });
  return {
    render,
    flows,
    tasks: api.tasks(node),
    orders: api.actors(node).of(kind),
    host: await api.actors(node).host([kind], { state }),
    async [Symbol.asyncDispose]() {
      await node.stop();
      await Promise.all([state.close(), runs?.close()]);
      await log.close();
    },
  };
}

async function write(api: Release, folder: string, connectionString?: string): Promise<void> {
  await using shop = await openShop(api, folder, connectionString);
  const { orders, tasks, flows } = shop;
  const ids = new Map<string, string>();
  for (const id of [...TASKS, ...RUNS]) {
    await orders.create(id);
    await orders.send(id, { type: TASKS.includes(id) ? "task" : "run", id });
    ids.set(id, (await orders.explain(id)).invocations[0]?.handoff?.id ?? "");
  }
  while ((await tasks.list()).length < 2 || (await flows.list({ status: "running" })).length < 2) await sleep(20);
  await shop.host.stop();
  await tasks.resolve(ids.get("ended task") ?? "", "ended task");
  await flows.signal(ids.get("ended run") ?? "", "approved");
  await flows.result(ids.get("ended run") ?? "", WAIT);
}

async function check(api: Release, folder: string, connectionString?: string): Promise<void> {
  await using shop = await openShop(api, folder, connectionString);
  const { orders, tasks, flows, render } = shop;
  const rendered: string[] = [];
  await tasks.work(render.handler(({ input }) => (rendered.push(input), input)));
  const [waiting] = await flows.list({ status: "running" });
  assert.deepEqual(waiting?.actor, { kind: "order", id: "waiting run" });
  await flows.signal(waiting.id, "approved");
  for (const id of [...TASKS, ...RUNS])
    assert.deepEqual((await orders.until(id, "done", WAIT)).context, { output: id });
  assert.deepEqual(rendered, ["waiting task", "unsent task"]);
}

/** The keys name the archives in frozen-handoffs. */
export const HANDOFF_FORMATS: Readonly<Record<"raft" | "postgres", StoredFormat>> = {
  raft: { write: (api, folder) => write(api, folder), check: (api, folder) => check(api, folder) },
  postgres: {
    write: (api, folder) => writeDump(folder, (database) => write(api, folder, database)),
    check: async (api, folder) => check(api, folder, await loadDump(folder)),
  },
};
