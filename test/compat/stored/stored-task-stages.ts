/** Tasks that have ended, wait for a retry, or wait for a worker: of each stage, one in memory and two in the backlog. */
import assert from "node:assert/strict";
import type { Tasks } from "../../../src/services.js";
import { assertMatches, WAIT } from "../expectations.js";
import { loadDump, writeDump } from "../postgres-dumps.js";
import { withQueue } from "./stored-backlog.js";
import type { StoredFormat } from "./stored-formats.js";

const TYPES = ["ended", "retrying", "waiting"];

/** More ended tasks than a root keeps in memory, so that the earlier ones remain only as records. */
const FLOOD = 2_200;

function idsOf(type: string): readonly string[] {
  return ["a", "b", "c"].map((letter) => `${type}-${letter}`);
}

async function write(tasks: Tasks): Promise<void> {
  for (const type of TYPES)
    for (const id of idsOf(type)) await tasks.create({ type, id, retry: { initialDelayMs: 1_000 } });
  await using worker = await tasks.work({}, { types: ["ended", "retrying"] });
  for (const id of idsOf("ended")) await (await worker.claim(id))?.complete(id);
  for (const id of idsOf("retrying")) await (await worker.claim(id))?.fail("not yet");
}

async function check(tasks: Tasks): Promise<void> {
  const created = TYPES.flatMap(idsOf);
  const runs: string[] = [];
  for (const type of TYPES) {
    await tasks.work({
      [type]: ({ id, attempt }) => {
        runs.push(`${id} ${attempt}`);
        return id;
      },
    });
  }
  for (const id of created) assert.equal(await tasks.result(id, WAIT), id);

  await Promise.all(Array.from({ length: FLOOD }, () => tasks.create({ type: "spam" })));
  await tasks.cancelMany({ type: "spam" });
  for (const id of created) assert.equal(await tasks.result(id, WAIT), id);
  assertMatches(await tasks.create({ type: "ended", id: "ended-a" }), { isNew: false });
  assertMatches((await tasks.stats()).tasks, { completed: created.length, cancelled: FLOOD, waiting: 0, delayed: 0 });
  assert.equal((await tasks.list({ limit: 2 * FLOOD })).length, created.length + FLOOD);
  const expected = [...idsOf("retrying").map((id) => `${id} 2`), ...idsOf("waiting").map((id) => `${id} 1`)];
  assert.deepEqual(runs.toSorted(), expected);
}

export const taskStagesInPostgres: StoredFormat = {
  write: (api, folder) => writeDump(folder, (database) => withQueue(api, database, write)),
  check: async (api, folder) => withQueue(api, await loadDump(folder), check),
};
