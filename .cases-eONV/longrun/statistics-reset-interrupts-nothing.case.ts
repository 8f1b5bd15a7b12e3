// A DBA resets the server's checkpoint statistics. That loses no data, so work that actors have invoked is not aborted and run again.
import { actorKind, startApp } from "fractal-tree/app";
import pg from "pg";
import { createMachine, fromPromise } from "xstate";
import { sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const { connectionString } = await postgresServer();
const seen = { started: 0, aborted: 0 };
let finish = (): void => {};
const finished = new Promise<void>((resolve) => (finish = resolve));
const answer = fromPromise(({ signal }) => {
  seen.started += 1;
  signal.addEventListener("abort", () => (seen.aborted += 1));
  return finished;
});
const machine = createMachine({
  initial: "answering",
  states: { answering: { invoke: { src: answer, onDone: "answered" } }, answered: {} },
});
const chat = actorKind("chat", machine);
const quiet = { debug() {}, info() {}, warn() {}, error() {} };
const app = await startApp({
  name: "desk",
  storage: connectionString,
  actors: [chat],
  logger: quiet,
  failoverMs: 30_000,
});
const chats = app.actors.of(chat);
const ids = ["a", "b", "c", "d", "e"];
for (const id of ids) await chats.create(id);
while (seen.started < ids.length) await sleep(50);

const dba = new pg.Client({ connectionString });
await dba.connect();
await dba.query("select pg_stat_reset_shared('bgwriter')");
await dba.end();

for (const id of ids) await chats.send(id, { type: "ping" }, { timeoutMs: 40_000 });
finish();
for (const id of ids) await chats.until(id, "answered", { timeoutMs: 40_000 });
verdict(seen.started === ids.length && seen.aborted === 0, { actors: ids.length, ...seen });
