// A chart that counts the tasks completed since a moment reads about those, and not every completed task that is kept.
import { operation, startApp, task } from "fractal-tree/app";
import { sleep, verdict } from "./kit.js";
import { database, rowsRead } from "./records.js";

const { sql, options } = await database();
const ping = task("ping", operation<number, void>());
const app = await startApp({
  ...options,
  tasks: ping.handler(() => {}),
  parts: { tasks: { slots: 100, prefetch: 400 } },
});
const complete = (length: number) =>
  Promise.all(Array.from({ length }, async (_, at) => (await app.tasks.create(ping, at)).result));

for (let round = 0; round < 10; round++) await complete(1_000);
await sleep(500);
const since = new Date().toISOString();
await sleep(500);
await complete(20);
await sleep(2_500);
await app.stop();
await sql.query("vacuum analyze");

const query = `select count(*)::integer from fractal_tree.tasks where state = 'completed' and ended_at > '${since}'`;
const [{ count }] = (await sql.query(query)).rows;
const read = await rowsRead(sql, query);
verdict(count === 20 && read < 2_500, { count, read });
