// For each library, a function that connects. Its `transact` runs a job in a transaction, with the example's adapter.
import { PrismaPg } from "@prisma/adapter-pg";
import { drizzle } from "drizzle-orm/node-postgres";
import knex from "knex";
import { Kysely, PostgresDialect } from "kysely";
import { Pool } from "pg";
import postgres from "postgres";
import { DataSource } from "typeorm";
import * as adapters from "./node_modules/.generated/adapters.mjs";
import prismaClient from "./node_modules/.generated/prisma/index.js";

export default {
  Drizzle({ connectionString }) {
    const db = drizzle(connectionString);
    return { transact: (job) => db.transaction((tx) => job(adapters.fromDrizzle(tx))), close: () => db.$client.end() };
  },
  Knex({ connectionString }) {
    const db = knex({ client: "pg", connection: { connectionString } });
    return { transact: (job) => db.transaction((tx) => job(adapters.fromKnex(tx))), close: () => db.destroy() };
  },
  Kysely({ connectionString }) {
    const db = new Kysely({ dialect: new PostgresDialect({ pool: new Pool({ connectionString }) }) });
    const transact = (job) => db.transaction().execute((tx) => job(adapters.fromKysely(tx)));
    return { transact, close: () => db.destroy() };
  },
  "postgres.js"({ folder }) {
    const sql = postgres({ host: folder, user: "test", database: "postgres" });
    return { transact: (job) => sql.begin((tx) => job(adapters.fromPostgresJs(tx))), close: () => sql.end() };
  },
  Prisma({ connectionString }) {
    const db = new prismaClient.PrismaClient({ adapter: new PrismaPg({ connectionString }) });
    const limits = { maxWait: 60_000, timeout: 60_000 };
    const transact = (job) => db.$transaction((tx) => job(adapters.fromPrisma(tx)), limits);
    return { transact, close: () => db.$disconnect() };
  },
  TypeORM({ folder }) {
    const db = new DataSource({ type: "postgres", host: folder, username: "test", database: "postgres" });
    const ready = db.initialize();
    const transact = (job) => ready.then(() => db.transaction((tx) => job(adapters.fromTypeOrm(tx))));
    return { transact, close: () => db.destroy() };
  },
};
