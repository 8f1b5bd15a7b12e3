// Loads codes.txt into PostgreSQL, with a checkpoint for every 5,000 lines. Set DATABASE_URL.
// Kill it and run it again: the fixed `id` finds the same task, which continues after its last checkpoint.
import { open } from "node:fs/promises";
import { operation, startApp, task } from "fractal-tree/app";
import { Pool } from "pg";

const pool = new Pool({ connectionString: process.env.DATABASE_URL, allowExitOnIdle: true });
pool.on("error", console.error);
await pool.query("create table if not exists codes (code text primary key)");

const importCodes = task("import", operation<{ path: string }, number>());

const tasks = importCodes.handler(async ({ input, checkpoint }) => {
  let rows = 0;
  for await (const batch of batchesOf(input.path)) {
    await checkpoint(`rows ${rows}+${batch.length}`, async () => {
      await pool.query("insert into codes select unnest($1::text[]) on conflict do nothing", [batch]);
      console.log(`imported ${rows + batch.length}`);
    });
    rows += batch.length;
  }
  return rows;
});

async function* batchesOf(path: string): AsyncGenerator<string[]> {
  await using file = await open(path);
  const batch: string[] = [];
  for await (const line of file.readLines()) {
    batch.push(line);
    if (batch.length === 5_000) yield batch.splice(0);
  }
  if (batch.length > 0) yield batch;
}

await using app = await startApp({ name: "shop", storage: process.env.DATABASE_URL, tasks });
const { result } = await app.tasks.create(importCodes, { path: "codes.txt" }, { id: "import-codes" });
console.log(`done: ${await result}`);
