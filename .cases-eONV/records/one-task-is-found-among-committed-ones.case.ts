// With 10,000 tasks committed while no replica runs, reading one by its id is about as fast with PostgreSQL's default settings as with `jit = off`.
import { operation, startApp, task } from "fractal-tree/app";
import { verdict } from "./kit.js";
import { database, timeOf } from "./records.js";

const { sql, options } = await database();
const welcome = task("welcome", operation<unknown, void>());
const app = await startApp({ ...options, tasks: welcome.handler(() => {}), parts: { tasks: { slots: 100 } } });
await Promise.all(Array.from({ length: 1_000 }, async () => (await app.tasks.create(welcome, "earlier")).result));
await app.stop();
await sql.query(
  "select count(fractal_tree.create_task('welcome', to_jsonb(n), jsonb_build_object('id', 'welcome-' || n))) from generate_series(1, 10000) n",
);
await sql.query("analyze"); // as autovacuum does within a minute

const query = "select * from fractal_tree.tasks where id = 'welcome-7'";
const usualMs = await timeOf(sql, query);
await sql.query("set jit = off");
const withoutJitMs = await timeOf(sql, query);
verdict((await sql.query(query)).rowCount === 1 && usualMs < 10 * withoutJitMs + 100, { usualMs, withoutJitMs });
