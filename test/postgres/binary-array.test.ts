/** Binary arrays, as a real PostgreSQL reads them. */
import { Client } from "pg";
import { expect, it } from "vitest";
import { BinaryArray } from "../../src/base/postgres/binary-array.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

it("sends numbers, texts, bytes and nulls unchanged, in one or two dimensions", async () => {
  await using postgres = await startPostgres(await findPostgres());
  const client = new Client(postgres.connectionString);
  await client.connect();
  await using _ = { [Symbol.asyncDispose]: () => client.end() };
  const numbers = [0, -1, 2 ** 31, -(2 ** 32), 2 ** 32 + 1, Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER, null];
  const texts = ["", "NULL", '{"a",\\}', "naïve", "😀".repeat(20), "x".repeat(100_000), "€".repeat(1_000), null];
  const bytes = [Buffer.alloc(0), Buffer.from([0, 255]), Buffer.alloc(70_000, 7)];
  const arrays = [new BinaryArray("bigint"), new BinaryArray("text", 4), new BinaryArray("bytea")] as const;
  for (const each of numbers) arrays[0].bigint(each);
  for (const each of texts) arrays[1].text(each);
  for (const each of bytes) arrays[2].bytea(each);
  const { rows } = await client.query(
    "select to_json($1::bigint[]) as numbers, $2::text[] as texts, $3::bytea[] as bytes, $4::text[] as empty",
    [...arrays, new BinaryArray("text")].map((array) => array.take()),
  );
  expect(rows).toEqual([{ numbers, texts: [texts.slice(0, 4), texts.slice(4)], bytes, empty: null }]);
});
