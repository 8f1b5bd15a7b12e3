/** Signals that wait in PostgreSQL for the check of their schema, and the marks that say which signals have one. */
import assert from "node:assert/strict";
import { z } from "zod";
import type { Release } from "../entry-points.js";
import { loadDump, writeDump } from "../postgres-dumps.js";
import { SILENT, startShop } from "./stored-app.js";
import type { StoredFormat } from "./stored-formats.js";

/** The result shows how often the schema was applied. */
const approval = z.object({ by: z.string().transform((name) => `${name}!`) });

function declare(api: Release) {
  return api
    .workflow("review", api.operation<void, { by: string }>())
    .signal("approve", "approved", approval)
    .returns(({ resultOf }) => ({ by: resultOf("approve", "by") }));
}

async function write(api: Release, storage: string): Promise<void> {
  const review = declare(api);
  await using app = await startShop(api, storage, { workflows: { definitions: [review] } });
  for (const id of ["unchecked", "checked", "unsignalled"]) await app.workflows.start("review", { id });
  await app.stop();

  await using producer = await api.connectApp({ name: "shop", storage, logger: SILENT });
  await producer.workflows.signal("unchecked", "approved", { by: 42 });
  await producer.workflows.signal("unchecked", "approved", { by: "ada" });
  await producer.workflows.of(review).signal("checked", "approved", { by: "bob" });
}

async function check(api: Release, storage: string): Promise<void> {
  // Only the stored mark tells this replica that the signal has a schema.
  await using undeclared = await startShop(api, storage, { workflows: {} });
  const invalid = undeclared.workflows.signal("unsignalled", "approved", { by: 42 });
  await assert.rejects(invalid, /no process that defines the workflow review answers/);
  await undeclared.stop();

  await using app = await startShop(api, storage, { workflows: { definitions: [declare(api)] } });
  assert.deepEqual((await app.workflows.result("unchecked")).output, { by: "ada!" });
  assert.deepEqual((await app.workflows.result("checked")).output, { by: "bob!" });
}

export const signalSchemasInPostgres: StoredFormat = {
  write: (api, folder) => writeDump(folder, (database) => write(api, database)),
  check: async (api, folder) => check(api, await loadDump(folder)),
};
