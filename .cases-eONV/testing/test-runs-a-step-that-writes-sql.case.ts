// An application whose step commits SQL with `write` runs under testApp with its production options, as one that passes `transaction` does.
import { startApp } from "fractal-tree/app";
import { testApp } from "fractal-tree/testing";
import pg from "pg";
import { verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const { connectionString } = await postgresServer();
const client = new pg.Client(connectionString);
await client.connect();
await client.query("create table ledger (cents int)");
await client.end();

const book = ({ write }: any) => void write({ text: "insert into ledger values ($1)", values: [900] });
const logger = { debug() {}, info() {}, warn() {}, error() {} };
const shop = { name: "shop", storage: connectionString, logger, workflows: { executors: { book } } };

const saw: string[] = [];
for (const open of [startApp, testApp]) {
  const app = await open(shop);
  saw.push(await app.workflows.run([{ id: "book" }]).then(({ status }) => status, String));
  await app.stop();
}
verdict(
  saw.every((status) => status === "completed"),
  { production: saw[0], test: saw[1] },
);
