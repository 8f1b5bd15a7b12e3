// An application whose `schema` also has its own table `tasks` starts and runs tasks, as it did with release 0.2.0.
import { operation, startApp, task } from "fractal-tree/app";
import { verdict } from "./kit.js";
import { database } from "./records.js";

const { sql, options } = await database();
await sql.query("create table tasks (title text); insert into tasks values ('water the plants')");
const remind = task("remind", operation<number, string>());
const app = await startApp({
  ...options,
  schema: "public",
  startTimeoutMs: 30_000,
  tasks: remind.handler(() => "sent"),
}).catch((error: Error) => verdict(false, error.message));
const result = await (await app.tasks.create(remind, 1)).result;
const { rows } = await sql.query("select title from tasks");
verdict(result === "sent" && rows.length === 1, { result, rows });
