// After the transaction that created an actor has committed, until waits for that actor, and does not say "create it first".
import { actorKind, startApp } from "fractal-tree/app";
import pg from "pg";
import { createMachine } from "xstate";
import { verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const session = actorKind(
  "session",
  createMachine({ initial: "authorising", states: { authorising: { after: { 200: "charging" } }, charging: {} } }),
);
const { connectionString } = await postgresServer();
const app = await startApp({ name: "ev", storage: connectionString, failoverMs: 30_000, actors: [session] });
const sessions = app.actors.of(session);
const transaction = new pg.Client({ connectionString });
await transaction.connect();

const answers: unknown[] = [];
for (let index = 0; index < 10; index++) {
  await transaction.query("begin");
  await sessions.create(`s-${index}`, undefined, { transaction });
  await transaction.query("commit");
  answers.push(
    await sessions.until(`s-${index}`, "charging", { timeoutMs: 20_000 }).then(
      ({ value }) => value,
      (error) => error.code,
    ),
  );
}
verdict(
  answers.every((answer) => answer === "charging"),
  answers,
);
