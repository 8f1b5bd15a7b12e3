// A trigger creates a task in SQL while no replica runs. SQL shows it waiting, the type's declared retries apply, and SQL then shows its result.
import { operation, startApp, task } from "fractal-tree/app";
import pg from "pg";
import { sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const welcome = task("welcome", operation<{ to: string }, string>(), { retry: { maxAttempts: 5, initialDelayMs: 10 } });
const tasks = welcome.handler(({ input, attempt }) => {
  if (attempt < 5) throw new Error("the mail server is busy");
  return `sent to ${input.to}`;
});
const logger = { debug() {}, info() {}, warn() {}, error() {} };
const options = { name: "shop", storage: (await postgresServer()).connectionString, failoverMs: 30_000, logger, tasks };
await (await startApp(options)).stop();

const sql = new pg.Client(options.storage);
await sql.connect();
await sql.query(`
  create table users (email text);
  create function greet() returns trigger language plpgsql as $$
    begin perform fractal_tree.create_task('welcome', jsonb_build_object('to', new.email), jsonb_build_object('id', 'welcome-' || new.email)); return new; end $$;
  create trigger greet after insert on users for each row execute function greet();`);
await sql.query("begin; insert into users values ('never@example.org'); rollback");
await sql.query("insert into users values ('zoë@example.org')");
const read = async () => (await sql.query("select id, type, state, input, result from fractal_tree.tasks")).rows;
const before = (await read()).map(({ id, type, state }) => `${id} ${type} ${state}`);

await startApp(options);
for (let tries = 0; tries < 200 && (await read())[0]?.state !== "completed"; tries++) await sleep(100);
const after = (await read()).map(({ state, input, result }) => `${input?.to} ${state} ${result}`);
verdict(
  before.join() === "welcome-zoë@example.org welcome waiting" &&
    after.join() === "zoë@example.org completed sent to zoë@example.org",
  { before, after },
);
