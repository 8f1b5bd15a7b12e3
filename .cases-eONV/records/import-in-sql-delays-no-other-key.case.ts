// After SQL has created a newsletter's tasks, which have no limit, `create` of another type with a limit of 1 does not wait until all are read.
import { operation, startApp, task } from "fractal-tree/app";
import { sleep, verdict } from "./kit.js";
import { database } from "./records.js";

const COUNT = 30_000;
const { sql, options } = await database();
const newsletter = task("newsletter", operation<number, void>());
const charge = task("charge", operation<number, void>());
const tasks = { ...newsletter.handler(() => sleep(500), { slots: 1 }), ...charge.handler(() => {}) };
const app = await startApp({ ...options, tasks });

await sql.query(
  `select count(fractal_tree.create_task('newsletter', to_jsonb(n))) from generate_series(1, ${COUNT}) n`,
);
const start = Date.now();
await app.tasks.create(charge, 500, { limit: { key: "account-7", max: 1 } });
const waitedMs = Date.now() - start;
const [{ unread }] = (await sql.query("select count(*)::integer as unread from fractal_tree.task_inbox")).rows;
verdict(unread > COUNT / 2 || waitedMs < 250, { waitedMs, unread, of: COUNT });
