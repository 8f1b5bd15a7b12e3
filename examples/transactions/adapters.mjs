// Adapters for the option `transaction`. Copy the one for your library: see docs/guides/transactions.md.

// Drizzle with node-postgres: db.transaction(async (tx) => …)
import { sql } from "drizzle-orm";
export const fromDrizzle = (tx) => ({
  query(text, values = []) {
    const parts = text.split(/\$(\d+)/).map((part, i) => (i % 2 ? sql.param(values[part - 1]) : sql.raw(part)));
    return tx.execute(sql.join(parts));
  },
});

// Knex: knex.transaction(async (tx) => …)
export const fromKnex = (tx) => ({
  query(text, values = []) {
    const bindings = [...text.matchAll(/\$(\d+)/g)].map((match) => values[match[1] - 1]);
    return tx.raw(text.replaceAll("?", "\\?").replaceAll(/\$\d+/g, "?"), bindings);
  },
});

// Kysely: db.transaction().execute(async (tx) => …)
import { CompiledQuery } from "kysely";
export const fromKysely = (tx) => ({ query: (text, values) => tx.executeQuery(CompiledQuery.raw(text, values)) });

// postgres.js: sql.begin(async (tx) => …)
export const fromPostgresJs = (tx) => ({ query: async (text, values) => ({ rows: await tx.unsafe(text, values) }) });

// Prisma: prisma.$transaction(async (tx) => …)
export const fromPrisma = (tx) => ({
  query: async (text, values = []) => ({ rows: await tx.$queryRawUnsafe(text, ...values) }),
});

// TypeORM: dataSource.transaction(async (tx) => …)
export const fromTypeOrm = (tx) => ({
  query: async (text, values) => ({ rows: (await tx.queryRunner.query(text, values, true)).records }),
});
