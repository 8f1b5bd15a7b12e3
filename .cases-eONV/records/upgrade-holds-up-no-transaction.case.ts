// While one long transaction has created a task, the first replica of a new release starts. Other transactions can still create tasks.
import { readFileSync } from "node:fs";
import { startApp } from "fractal-tree/app";
import { sleep, verdict, within } from "./kit.js";
import { connected, database } from "./records.js";

const { sql, options } = await database();
await sql.query(readFileSync("schema-0.2.0.sql", "utf8"));
/** What `tasks.create` of release 0.2.0 does in a transaction. */
const CREATE =
  "insert into fractal_tree.task_inbox (id, task) values ($1, decode('97a772656365697074c0a3776562a624696e626f7800c001', 'hex'))";

const nightly = await connected(options.storage);
await nightly.query("begin");
await nightly.query(CREATE, ["nightly"]);

let hasSettled = false;
const starting = startApp(options)
  .then(
    () => true,
    () => false,
  )
  .finally(() => (hasSettled = true));
const isWaiting = async () => (await sql.query("select from pg_locks where not granted")).rowCount !== 0;
for (let tries = 0; tries < 200 && !hasSettled && !(await isWaiting()); tries++) await sleep(50);

await sql.query("set lock_timeout = '15s'");
const checkout = await sql.query(CREATE, ["checkout"]).then(
  () => "committed",
  (error: Error) => `after 15 s: ${error.message}`,
);
await nightly.query("commit");
const upgraded = await within(
  30_000,
  starting.then(async (isUp) => isUp || Boolean(await startApp(options))),
);
verdict(checkout === "committed" && upgraded === true, { checkout, upgraded });
