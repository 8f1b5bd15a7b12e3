/** The adapters of examples/transactions, with the real libraries. Those have their own package.json. */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { copyFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { beforeAll, expect, it } from "vitest";
import type { App } from "../../src/app.js";
import type { SqlSession } from "../../src/workflows.js";
import { findPostgres, type Postgres, startPostgres } from "../support/servers/postgres.js";
import { salesUpTo, sold, startTills, till } from "./till.js";

interface Library {
  transact(job: (transaction: SqlSession) => Promise<void>): Promise<void>;
  close(): Promise<void>;
}

const FOLDER = join(import.meta.dirname, "orms");
const GENERATED = join(FOLDER, "node_modules/.generated");
const INSTALL_MS = 600_000;

let postgres: Postgres;
let app: App;
let libraries: Record<string, (server: Postgres) => Library>;

/** Prisma's generator needs no schema engine, but would download one unless it is given a file. */
async function install(): Promise<void> {
  const env = { ...process.env, CHECKPOINT_DISABLE: "1", PRISMA_SCHEMA_ENGINE_BINARY: process.execPath };
  const run = (command: string, ...args: string[]) => promisify(execFile)(command, args, { cwd: FOLDER, env });
  if (!existsSync(join(FOLDER, "node_modules"))) await run("npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund");
  if (!existsSync(GENERATED)) await run("node_modules/.bin/prisma", "generate");
  // The copy finds the libraries that the adapters import.
  await copyFile(
    join(import.meta.dirname, "../../examples/transactions/adapters.mjs"),
    join(GENERATED, "adapters.mjs"),
  );
}

beforeAll(async () => {
  await install();
  libraries = (createRequire(pathToFileURL(`${FOLDER}/`))("./libraries.mjs") as { default: typeof libraries }).default;
  postgres = await startPostgres(await findPostgres());
  app = await startTills({ storage: postgres.connectionString });
  return async () => {
    await app.stop();
    await postgres[Symbol.asyncDispose]();
  };
}, INSTALL_MS);

it.for(["Drizzle", "Knex", "Kysely", "postgres.js", "Prisma", "TypeORM"])("joins a transaction of %s", async (name) => {
  const library = libraries[name]?.(postgres) as Library;
  await using _ = { [Symbol.asyncDispose]: () => library.close() };
  const id = `${name} '$1?`;
  const sell = async (transaction: SqlSession, sale: string): Promise<void> => {
    await app.actors.of(till).post(id, sold(sale), { transaction });
    await app.actors.of(till).post(id, sold(`${sale} with a key`), { transaction, idempotencyKey: id });
    await expect(app.actors.of("typo").post(id, sold(sale), { transaction })).rejects.toThrow("check its name");
    for (let call = 0; call < 2; call++) await app.workflows.start("approval", { id, transaction });
    await app.workflows.signal(id, "approved", { sale }, { transaction });
  };
  await app.actors.of(till).create(id);

  const doomed = library.transact(async (transaction) => {
    await sell(transaction, "lost");
    throw new Error("roll back");
  });
  await expect(doomed).rejects.toThrow("roll back");
  await library.transact((transaction) => sell(transaction, "kept"));

  expect(await salesUpTo(app, id, "kept with a key")).toEqual(["kept", "kept with a key"]);
  expect((await app.workflows.result(id)).steps["approve"]?.result).toEqual({ sale: "kept" });
});
