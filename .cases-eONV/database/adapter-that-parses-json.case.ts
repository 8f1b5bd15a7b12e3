// A task can join a transaction whose library parses JSON in results, as Kysely does with its ParseJSONResultsPlugin.
import { operation, startApp, task } from "fractal-tree/app";
import pg from "pg";
import { verdict, within } from "./kit.js";
import { logger } from "./tools.js";
import { postgresServer } from "./postgres.js";

const { connectionString } = await postgresServer();
const receipt = task("receipt", operation<number, string>());
const app = await startApp({ name: "shop", storage: connectionString, logger, tasks: receipt.handler(() => "sent") });

const client = new pg.Client(connectionString);
await client.connect();
const parsed = (value: unknown) => (typeof value === "string" && /^[[{]/.test(value) ? JSON.parse(value) : value);
const transaction = {
  async query(text: string, values?: unknown[]) {
    const { rows } = await client.query(text, values);
    return {
      rows: rows.map((row) => Object.fromEntries(Object.entries(row).map(([name, value]) => [name, parsed(value)]))),
    };
  },
};

await client.query("begin");
const created = await app.tasks.create(receipt, 17, { transaction }).catch((error) => verdict(false, String(error)));
await client.query("commit");
const result = await within(20_000, created.result);
verdict(result === "sent", { result });
