/** Posts and signals that wait in PostgreSQL: one release writes them, and another one applies them. */
import assert from "node:assert/strict";
import { Client } from "pg";
import { assign, createMachine } from "xstate";
import type { ActorsOf } from "../../../src/actors.js";
import type { Workflows } from "../../../src/workflows.js";
import { eventually } from "../../support/eventually.js";
import { PATIENCE_MS } from "../../support/patience.js";
import type { Release } from "../entry-points.js";
import { loadDump, writeDump } from "../postgres-dumps.js";
import type { StoredFormat } from "./stored-formats.js";

const EXACT = { at: new Date(1_700_000_000_000), bytes: new Uint8Array([0, 255]), text: "nul \0, mark \uFFFF" };
const machine = createMachine({
  context: ({ input }) => ({ notes: (input ?? []) as unknown[] }),
  on: { note: { actions: assign({ notes: ({ context, event }) => [...context.notes, event["note"]] }) } },
});

type Job = (books: ActorsOf, flows: Workflows) => Promise<unknown>;

/** Hosts the actors and runs the workflows while `job` runs. */
async function asHost(api: Release, connectionString: string, job: Job): Promise<void> {
  await using state = api.postgresActors({ connectionString, shards: 1 });
  await using runs = api.postgresState({ connectionString });
  await using node = api.createNode({ path: "shop", transport: api.memoryTransport(), commandTimeoutMs: PATIENCE_MS });
  await node.start();
  await api.actors(node).host([api.actorKind("book", machine)], { state });
  await job(api.actors(node).of("book"), api.workflows(node, { state: runs }));
}

async function prepare(books: ActorsOf, flows: Workflows): Promise<void> {
  await books.create("b-1");
  await flows.start([{ id: "approve", signal: "approved" }], { id: "r-1" });
}

/** Commits posts and a signal from a process that applies neither. */
async function leaveWaiting(api: Release, connectionString: string): Promise<void> {
  await using state = api.postgresActors({ connectionString });
  await using runs = api.postgresState({ connectionString });
  await using node = api.createNode({ path: "caller", transport: api.memoryTransport() });
  const [books, flows] = [api.actors(node).of("book", { state }), api.workflows(node, { state: runs, runsMax: 0 })];
  const transaction = new Client({ connectionString });
  await using _ = { [Symbol.asyncDispose]: () => transaction.end() };
  await transaction.connect();
  await transaction.query("begin");
  for (const note of [EXACT, "repeated"])
    await books.post("b-1", { type: "note", note }, { transaction, idempotencyKey: "first" });
  await books.post("b-1", { type: "note", note: "last" }, { transaction });
  await flows.signal("r-1", "approved", { limit: 5 }, { transaction, by: "ada", reason: "checked", step: "approve" });
  await transaction.query("commit");
}

async function finish(books: ActorsOf, flows: Workflows): Promise<void> {
  const { context } = await books.until("b-1", (view: { context: { notes: unknown[] } }) =>
    view.context.notes.includes("last"),
  );
  assert.deepEqual(context.notes, [EXACT, "last"]);
  assert.deepEqual((await flows.result("r-1")).steps["approve"]?.result, { limit: 5 });
}

/** The keys name the archives in frozen-transactions. */
export const TRANSACTION_FORMATS: Readonly<Record<"postgres", StoredFormat>> = {
  postgres: {
    write: (api, folder) =>
      writeDump(folder, async (connectionString) => {
        await asHost(api, connectionString, prepare);
        await leaveWaiting(api, connectionString);
      }),
    check: async (api, folder) => asHost(api, await loadDump(folder), finish),
  },
};

/** Commits the creation of an actor and a post to it, and then a post to the actor of `prepare`. */
async function leaveCreation(api: Release, storage: string): Promise<void> {
  await using state = api.postgresActors({ connectionString: storage });
  await using node = api.createNode({ path: "caller", transport: api.memoryTransport() });
  const books = api.actors(node).of("book", { state });
  const transaction = new Client({ connectionString: storage });
  await using _ = { [Symbol.asyncDispose]: () => transaction.end() };
  await transaction.connect();
  await transaction.query("begin");
  await books.create("b-2", [EXACT], { transaction, idempotencyKey: "created" });
  await books.post("b-2", { type: "note", note: "last" }, { transaction, idempotencyKey: "last" });
  await books.post("b-1", { type: "note", note: "other" }, { transaction, idempotencyKey: "other" });
  await transaction.query("commit");
}

async function finishCreation(books: ActorsOf): Promise<void> {
  await eventually(async () => assert.deepEqual((await books.get("b-2"))?.context, { notes: [EXACT, "last"] }));
  await eventually(async () => assert.deepEqual((await books.get("b-1"))?.context, { notes: ["other"] }));
  assert.deepEqual(await books.deadLetters(), []);
}

/** The keys name the archives in frozen-creations. */
export const CREATION_FORMATS: Readonly<Record<"postgres", StoredFormat>> = {
  postgres: {
    write: (api, folder) =>
      writeDump(folder, async (connectionString) => {
        await asHost(api, connectionString, prepare);
        await leaveCreation(api, connectionString);
      }),
    check: async (api, folder) => asHost(api, await loadDump(folder), finishCreation),
  },
};
