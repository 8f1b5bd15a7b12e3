/** The presence records of actor hosts on a real PostgreSQL, and the proof that a host can write. */
import { Pool } from "pg";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { actors, postgresActors } from "../../../src/actors.js";
import { createNode, memoryTransport } from "../../../src/index.js";
import { listKind } from "../../actors/cluster/kit.js";
import { findPostgres, startPostgres } from "../../support/servers/postgres.js";

let connectionString: string;
let admin: Pool;

beforeAll(async () => {
  const postgres = await startPostgres(await findPostgres());
  ({ connectionString } = postgres);
  admin = new Pool({ connectionString }).on("error", () => {});
  await postgresActors({ pool: admin }).open(listKind.name);
  return () => admin.end().then(() => postgres[Symbol.asyncDispose]());
});

async function hostAt(address: string): Promise<unknown> {
  const node = createNode({ path: "shop", transport: memoryTransport() });
  const state = postgresActors({ connectionString: address });
  onTestFinished(() => node.stop().then(() => state.close()));
  await node.start();
  await actors(node).host([listKind], { state });
  return (await actors(node).of(listKind).create("a")).value;
}

it("lists the unexpired records of the kind's other hosts, and no claim sees them", async () => {
  const state = postgresActors({ pool: admin });
  const [kind, other] = [await state.open("order"), await state.open("other")];
  await Promise.all([kind.announce?.("a", 600_000), kind.announce?.("ended", 0), other.announce?.("c", 600_000)]);
  expect(await kind.announce?.("b", 600_000)).toEqual([{ name: "a", untilMs: expect.any(Number) }]);
  expect((await kind.claim(0)).counters.size).toBe(0);
});

it("gives each of the records that are written together the others of its own kind", async () => {
  const state = postgresActors({ pool: admin });
  const [cart, user] = [await state.open("cart"), await state.open("user")];
  const wanted = [
    [cart, "a"],
    [user, "b\0"],
    [cart, "c"],
    [cart, "c"],
    [user, "d"],
  ] as const;
  const announceAll = () => Promise.all(wanted.map(async ([kind, name]) => kind.announce?.(name, 600_000)));
  await announceAll();
  const names = (await announceAll()).map((records) => records?.map(({ name }) => name));
  expect(names).toEqual([["c"], ["d"], ["a"], ["a"], ["b\0"]]);
});

it("returns the known records until one comes or goes, and renewals only without them", async () => {
  const kind = await postgresActors({ pool: admin }).open("known");
  await kind.announce?.("a", 600_000);
  const known = await kind.announce?.("own", 600_000);
  await kind.announce?.("a", 900_000);
  expect(await kind.announce?.("own", 600_000, known)).toBe(known);
  expect(await kind.announce?.("own", 600_000)).not.toEqual(known);
  await kind.announce?.("a", 0);
  expect(await kind.announce?.("own", 600_000, known)).toEqual([]);
  await kind.announce?.("b", 600_000);
  expect(await kind.announce?.("own", 600_000, known)).toMatchObject([{ name: "b" }]);
});

it("host() rejects on a read-only connection", async () => {
  const readOnly = `${connectionString}&options=${encodeURIComponent("-c default_transaction_read_only=on")}`;
  await expect(hostAt(readOnly)).rejects.toThrow("connect to the primary");
});

it("host() rejects a user who may not write actors, and needs no privilege to change the schema", async () => {
  const address = connectionString.replace("test@", "app@");
  await admin.query(`create role app login; grant usage on schema fractal_tree to app;
    grant select, insert, update, delete on all tables in schema fractal_tree to app;
    revoke update on fractal_tree.actors from app`);
  await expect(hostAt(address)).rejects.toThrow("grant the privilege");
  await admin.query("grant update on fractal_tree.actors to app");
  expect(await hostAt(address)).toBe("open");
});
