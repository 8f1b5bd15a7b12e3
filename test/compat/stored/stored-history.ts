/** Actors' histories in each stored format: one release writes them, and another one reads and continues them. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { type AnyEventObject, createMachine } from "xstate";
import type { ActorsOf, ActorState } from "../../../src/actors.js";
import { PATIENCE_MS } from "../../support/patience.js";
import type { Release } from "../entry-points.js";
import { loadDump, writeDump } from "../postgres-dumps.js";
import type { StoredFormat } from "./stored-formats.js";

const EXACT = { type: "note", at: new Date(1_700_000_000_000), bytes: new Uint8Array([0, 255]) };
const PLAIN = { type: "pay", cents: 5, text: "nul \0, mark \uFFFF, 😀" };
const HISTORY = {
  keepMs: 365 * 86_400_000,
  keepAfterDelete: true,
  redact: (event: AnyEventObject) => (event.type === "secret" ? null : event),
};

/** Hosts the orders while `job` runs, and closes the state. */
export async function withOrders(
  api: Release,
  state: ActorState,
  job: (orders: ActorsOf) => Promise<unknown>,
): Promise<void> {
  await using _ = state;
  const states = { unpaid: { on: { pay: "paid" } }, paid: { initial: "packing", states: { packing: {} } } };
  const machine = createMachine({ version: "1", initial: "unpaid", states });
  await using node = api.createNode({ path: "shop", transport: api.memoryTransport(), commandTimeoutMs: PATIENCE_MS });
  await node.start();
  await api.actors(node).host([api.actorKind("order", machine, { history: HISTORY })], { state });
  await job(api.actors(node).of("order"));
}

export async function writeHistory(orders: ActorsOf): Promise<void> {
  await orders.create("o-1");
  await orders.delete("o-1");
  await orders.create("o-1", { customer: "ada" });
  for (const event of [EXACT, { type: "secret", pin: 1 }, PLAIN]) await orders.send("o-1", event);
}

export async function finishHistory(orders: ActorsOf): Promise<void> {
  await orders.send("o-1", { type: "later" });
  const read = async (previous: number) =>
    (await orders.history("o-1", { previous })).map((each) => [each.source, each.event, each.omitted, each.value]);
  assert.deepEqual(await read(0), [
    ["create", { type: "xstate.init", input: { customer: "ada" } }, null, "unpaid"],
    ["caller", EXACT, null, "unpaid"],
    ["caller", { type: "secret" }, "redacted", "unpaid"],
    ["caller", PLAIN, null, { paid: "packing" }],
    ["caller", { type: "later" }, null, { paid: "packing" }],
  ]);
  assert.deepEqual((await read(1)).at(-1), ["runtime", { type: "deleted" }, null, "unpaid"]);
}

async function inFolder(api: Release, folder: string, job: (orders: ActorsOf) => Promise<void>): Promise<void> {
  await using log = api.raftLog({ dir: join(folder, "raft") });
  await withOrders(api, api.logActors(log, { shards: 1 }), job);
}

/** The keys name the archives in frozen-history. */
export const HISTORY_FORMATS: Readonly<Record<string, StoredFormat>> = {
  raft: {
    write: (api, folder) => inFolder(api, folder, writeHistory),
    check: (api, folder) => inFolder(api, folder, finishHistory),
  },
  postgres: {
    write: (api, folder) =>
      writeDump(folder, (connectionString) =>
        withOrders(api, api.postgresActors({ connectionString, shards: 1 }), writeHistory),
      ),
    check: async (api, folder) =>
      withOrders(api, api.postgresActors({ connectionString: await loadDump(folder) }), finishHistory),
  },
};
