/** A post and a message with the option `create` that wait in PostgreSQL, and the stored `isHandled` of two calls. */
import assert from "node:assert/strict";
import { Client } from "pg";
import { assign, createMachine } from "xstate";
import type { Actors } from "../../../src/actors.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { eventually } from "../../support/eventually.js";
import type { Release } from "../entry-points.js";
import { loadDump, writeDump } from "../postgres-dumps.js";
import type { StoredFormat } from "./stored-formats.js";

type Kind = "book" | "author";

function kindOf(api: Release, name: Kind) {
  const tell = api.sendToActor("book", "told", { type: "note", note: "message" }, { create: { input: ["input"] } });
  const note = assign(({ context, event }) => ({ notes: [...context["notes"], event["note"]] }));
  const machine = createMachine({
    context: ({ input }) => ({ notes: input ?? [] }),
    on: { note: { actions: note }, tell: { actions: tell } },
  });
  // The frozen keys and the frozen message must outlive the years.
  const foreverMs = 100 * 365 * 86_400_000;
  return api.actorKind(name, machine, { retention: { keysMs: foreverMs }, deliveryTimeoutMs: foreverMs });
}

async function asHost(
  api: Release,
  connectionString: string,
  kinds: readonly Kind[],
  job: (actors: Actors) => Promise<unknown>,
): Promise<void> {
  await using state = api.postgresActors({ connectionString, shards: 1 });
  await using node = api.createNode({ path: "shop", transport: api.memoryTransport(), commandTimeoutMs: PATIENCE_MS });
  await node.start();
  await api.actors(node).host(
    kinds.map((name) => kindOf(api, name)),
    { state },
  );
  await job(api.actors(node));
}

/** The kind `book` has no host while its post and its message are stored. */
async function leaveWaiting(api: Release, connectionString: string): Promise<void> {
  await asHost(api, connectionString, ["book"], (actors) => actors.of("book").create("other"));
  await asHost(api, connectionString, ["author"], async (actors) => {
    for (const type of ["tell", "ignored"])
      await actors.of("author").send("a", { type }, { create: {}, idempotencyKey: type });
    await using state = api.postgresActors({ connectionString });
    const transaction = new Client({ connectionString });
    await using _ = { [Symbol.asyncDispose]: () => transaction.end() };
    await transaction.connect();
    await transaction.query("begin");
    const books = actors.of("book", { state });
    await books.post("posted", { type: "note", note: "post" }, { transaction, create: { input: ["input"] } });
    for (const id of ["posted", "other"]) await books.post(id, { type: "note", note: "last" }, { transaction });
    await transaction.query("commit");
  });
}

async function finish(actors: Actors): Promise<void> {
  const [books, authors] = [actors.of("book"), actors.of("author")];
  assert.deepEqual((await books.get("posted"))?.context, { notes: ["input", "post", "last"] });
  await eventually(async () => assert.deepEqual((await books.get("told"))?.context, { notes: ["input", "message"] }));
  for (const type of ["tell", "ignored"]) {
    const { isDuplicate, isHandled } = await authors.send("a", { type }, { idempotencyKey: type });
    assert.deepEqual([isDuplicate, isHandled], [true, type === "tell"]);
  }
  assert.deepEqual([await books.deadLetters(), await authors.deadLetters()], [[], []]);
}

/** The keys name the archives in frozen-create-option. */
export const CREATE_OPTION_FORMATS: Readonly<Record<"postgres", StoredFormat>> = {
  postgres: {
    write: (api, folder) => writeDump(folder, (connectionString) => leaveWaiting(api, connectionString)),
    check: async (api, folder) => asHost(api, await loadDump(folder), ["book", "author"], finish),
  },
};
