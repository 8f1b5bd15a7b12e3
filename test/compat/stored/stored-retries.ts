/** Tasks that wait in the backlog for a retry: one release writes them, and another one runs them. */
import assert from "node:assert/strict";
import type { Tasks } from "../../../src/services.js";
import { loadDump, writeDump } from "../postgres-dumps.js";
import { withQueue } from "./stored-backlog.js";
import type { StoredFormat } from "./stored-formats.js";

const CENTURY_MS = 99 * 365 * 86_400_000;

async function leaveRetries(tasks: Tasks): Promise<void> {
  await tasks.create({ type: "mail", id: "fills the window", delayMs: CENTURY_MS });
  const worker = await tasks.work({}, { types: ["mail"] });
  for (const [id, initialDelayMs] of Object.entries({ later: CENTURY_MS, soon: 500 })) {
    const retry = { initialDelayMs, maxDelayMs: initialDelayMs };
    await tasks.create({ type: "mail", id, input: { id }, retry, limit: { key: "account", max: 1 } });
    await (await worker.claim(id))?.fail(new Error("no paper"));
  }
  assert.match((await tasks.explain("later")).explanation, /in the backlog/);
}

async function finish(tasks: Tasks): Promise<void> {
  await tasks.work({ mail: ({ input, attempt }) => ({ input, attempt }) });
  assert.deepEqual(await tasks.result("soon"), { input: { id: "soon" }, attempt: 2 });
  const { state, attempts, failures } = await tasks.explain("later");
  assert.deepEqual([state, attempts, failures[0]?.message], ["delayed", 1, "no paper"]);
}

/** The keys name the archives in frozen-retries. */
export const RETRY_FORMATS: Readonly<Record<string, StoredFormat>> = {
  postgres: {
    write: (api, folder) => writeDump(folder, (connectionString) => withQueue(api, connectionString, leaveRetries)),
    check: async (api, folder) => withQueue(api, await loadDump(folder), finish),
  },
};
