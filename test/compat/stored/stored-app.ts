/** An application of `startApp` with work of each kind waiting: one release writes it, and another one finishes it. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { Client } from "pg";
import { assign, createMachine } from "xstate";
import type { App, AppOptions } from "../../../src/app.js";
import { PATIENCE_MS } from "../../support/patience.js";
import type { Release } from "../entry-points.js";
import { TIMER_MS, until, WAIT } from "../expectations.js";
import { loadDump, writeDump } from "../postgres-dumps.js";
import type { StoredFormat, StoredSample } from "./stored-formats.js";

/** More than the root keeps in memory on PostgreSQL. */
const INVOICES = Array.from({ length: 30 }, (_, n) => `invoice-${n}`);

export const SILENT = { debug() {}, info() {}, warn() {}, error() {} };

function declare(api: Release) {
  const invoice = api.task("invoice", api.operation<string, string>());
  const review = api
    .workflow("review", api.operation<object, object>())
    .firstOf("review", { approved: api.payload() })
    .returns(() => ({}));
  const note = assign({ notes: ({ context, event }) => [...(context["notes"] as string[]), event["note"]] });
  const machine = createMachine({
    context: { notes: [] },
    initial: "open",
    on: { note: { actions: note } },
    states: {
      open: { on: { bill: "billing", review: "reviewing", sleep: "sleeping" } },
      billing: { invoke: { src: api.fromTask(invoice), input: "from an actor", onDone: "done" } },
      reviewing: { invoke: { src: api.fromWorkflow(review), input: {}, onDone: "done" } },
      sleeping: { after: { [TIMER_MS]: "done" } },
      done: {},
    },
  } as never);
  return { invoice, review, account: api.actorKind("account", machine, { history: {} }) };
}

export function startShop(api: Release, storage: string, options: Partial<AppOptions>): Promise<App> {
  return api.startApp({ name: "shop", storage, logger: SILENT, ...options });
}

function start(api: Release, storage: string, hosted: Partial<AppOptions>): Promise<App> {
  const parts = { backlog: { windowSize: 10 }, node: { commandTimeoutMs: PATIENCE_MS } };
  return startShop(api, storage, { parts, ...hosted });
}

async function write(api: Release, storage: string): Promise<void> {
  const { invoice, review, account } = declare(api);
  await using app = await start(api, storage, {
    actors: [account],
    workflows: { definitions: [review] },
    schedules: { yearly: { everyMs: 365 * 86_400_000, task: { type: "report" } } },
  });
  const accounts = app.actors.of(account.name);
  for (const id of ["bill", "review", "sleep"]) {
    await accounts.create(id);
    await accounts.send(id, { type: id });
  }
  await accounts.send("sleep", { type: "note", note: "sent" });
  await until(async () => (await app.tasks.list()).length === 1);
  await until(async () => (await app.workflows.list({ waitsFor: "signal:approved" })).length === 1);
  for (const id of INVOICES)
    await app.tasks.create(invoice, id, { id, fairKey: "acme", limits: [{ key: "a", max: 1 }] });
  await app.store.put("plan", "gold");
  if (storage.startsWith("file:")) return;

  // The transaction commits after the stop, so its work stays in the inboxes.
  const transaction = new Client({ connectionString: storage });
  await using _ = { [Symbol.asyncDispose]: () => transaction.end() };
  await transaction.connect();
  await transaction.query("begin");
  await app.tasks.create(invoice, "joined", { id: "joined", transaction });
  await accounts.post("sleep", { type: "note", note: "posted" }, { transaction });
  await app.stop();
  await transaction.query("commit");
}

async function check(api: Release, storage: string): Promise<void> {
  const { invoice, review, account } = declare(api);
  const invoiced: string[] = [];
  await using app = await start(api, storage, {
    actors: [account],
    workflows: { definitions: [review] },
    tasks: invoice.handler(({ input }) => {
      invoiced.push(input);
      return input;
    }),
  });
  const accounts = app.actors.of(account.name);
  const [run] = await app.workflows.list({ waitsFor: "signal:approved" });
  await app.workflows.signal(run?.id ?? assert.fail("the run is gone"), "approved");
  for (const id of ["bill", "review", "sleep"]) await accounts.until(id, "done", WAIT);

  const isFolder = storage.startsWith("file:");
  const expected = [...INVOICES, "from an actor", ...(isFolder ? [] : ["joined"])];
  await until(async () => invoiced.length >= expected.length);
  assert.deepEqual(invoiced.toSorted(), expected.toSorted());
  const notes = isFolder ? ["sent"] : ["sent", "posted"];
  await until(async () => String((await accounts.get("sleep"))?.context["notes"]) === String(notes));
  assert.equal((await accounts.history("sleep")).length, 3 + notes.length);
  assert.equal((await app.store.get("plan"))?.value, "gold");
  assert.equal((await app.schedules.get("yearly"))?.name, "yearly");
}

/** A sample that is written and checked through the option `storage` of `startApp`. */
interface AppSample {
  readonly checkAfterMs?: number;
  write(api: Release, storage: string): Promise<void>;
  check(api: Release, storage: string): Promise<void>;
}

export function inAppFolder(verify: AppSample["check"]): StoredSample {
  return { check: (api, folder) => verify(api, `file:${join(folder, "data")}`) };
}

export function inAppDatabase(verify: AppSample["check"]): StoredSample {
  return { check: async (api, folder) => verify(api, await loadDump(folder)) };
}

export function onAppStorages(sample: AppSample): Readonly<Record<"folder" | "postgres", StoredFormat>> {
  const { checkAfterMs = 0 } = sample;
  return {
    folder: {
      checkAfterMs,
      write: (api, folder) => sample.write(api, `file:${join(folder, "data")}`),
      check: (api, folder) => sample.check(api, `file:${join(folder, "data")}`),
    },
    postgres: {
      checkAfterMs,
      write: (api, folder) => writeDump(folder, (database) => sample.write(api, database)),
      check: async (api, folder) => sample.check(api, await loadDump(folder)),
    },
  };
}

export const { folder: appInFolder, postgres: appInPostgres } = onAppStorages({ checkAfterMs: TIMER_MS, write, check });
