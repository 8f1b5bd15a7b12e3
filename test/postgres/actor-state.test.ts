/** The actors' storage on a real PostgreSQL: the shared suite, the fence, failures, and an application's own settings. */
import { inspect } from "node:util";
import { Pool, type PoolConfig } from "pg";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { postgresActors, type PostgresActorsOptions } from "../../src/actors/state/postgres/postgres-actors.js";
import type { KindStore } from "../../src/actors/state/state.js";
import type { SqlPool } from "../../src/base/postgres/session.js";
import { postgresState } from "../../src/workflows.js";
import { conformsToActorState } from "../actors/state/conformance.js";
import { actor, COMMITTED, FENCED, idsOf } from "../actors/state/samples.js";
import { eventually } from "../support/eventually.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";
import { countedPool } from "./counted-pool.js";

let connectionString: string;
let admin: Pool;

beforeAll(async () => {
  const postgres = await startPostgres(await findPostgres());
  ({ connectionString } = postgres);
  admin = new Pool({ connectionString }).on("error", () => {});
  return async () => {
    await admin.end();
    await postgres[Symbol.asyncDispose]();
  };
});

function poolWith(config: PoolConfig = {}): Pool {
  const pool = new Pool({ connectionString, ...config }).on("error", () => {});
  onTestFinished(() => pool.end());
  return pool;
}

function open(kind: string, options: PostgresActorsOptions = {}): Promise<KindStore> {
  const state = postgresActors({ ...(options.pool === undefined && { connectionString }), ...options });
  onTestFinished(() => state.close());
  return state.open(kind);
}

/** Makes commits wait after they have checked their token. Returns the function that lets them go on. */
async function blockCommits(): Promise<() => Promise<void>> {
  const blocker = await admin.connect();
  await blocker.query("begin; lock table fractal_tree.actors");
  return () => blocker.query("commit").then(() => blocker.release());
}

const untilWaiting = (count: number): Promise<void> =>
  expect.poll(async () => (await admin.query("select from pg_locks where not granted")).rowCount).toBe(count);

const SERIALIZABLE = "-c default_transaction_isolation=serializable";

describe("postgresActors", () => {
  conformsToActorState(() => postgresActors({ connectionString }));

  it("returns a claim whose signal aborts after its statement was sent", async () => {
    const kind = await open("late");
    const before = await kind.claim(0);
    const unblock = await blockCommits();
    const commit = before.commit({ actors: [actor("a")] });
    await untilWaiting(1);
    const unwanted = new AbortController();
    const claiming = kind.claim(0, { signal: unwanted.signal });
    await untilWaiting(2);
    unwanted.abort();
    await unblock();
    await commit;
    expect((await claiming).token).toBeGreaterThan(before.token);
  });

  it("prepares the history only with its table, and with privileges on it", async () => {
    const options = { schema: "audit", autoMigrate: false };
    await open("order", { schema: "audit" });
    await expect((await open("order", options)).prepareHistory?.()).rejects.toThrow("migrations behind");
    await using state = postgresActors({ connectionString, ...options });
    await state.migrate();
    await admin.query(`create role auditor login; grant usage on schema audit to auditor;
      grant all on all tables in schema audit to auditor; revoke insert on audit.actor_history from auditor`);
    const kind = await open("order", { ...options, connectionString: connectionString.replace("test@", "auditor@") });
    await expect(kind.prepareHistory?.()).rejects.toThrow("lacks privileges on the table actor_history");
    await admin.query("grant insert on audit.actor_history to auditor");
    await expect(kind.prepareHistory?.()).resolves.toBeUndefined();
  });

  it.each([true, false])("creates no schema when it is asked for a kind (autoMigrate: %s)", async (autoMigrate) => {
    await using state = postgresActors({ connectionString, schema: "misspelt", autoMigrate });
    expect(await state.has("order")).toBe(false);
    expect((await admin.query("select from pg_namespace where nspname = 'misspelt'")).rowCount).toBe(0);
  });
});

describe("postgresActors with the application's pool, isolation level, type parsers and search path", () => {
  const options = `${SERIALIZABLE} -c search_path=nowhere -c bytea_output=escape -c extra_float_digits=-9 -c standard_conforming_strings=off`;
  const types = { getTypeParser: (oid: number) => (text: string) => (oid === 25 ? text : { mangled: text }) };
  conformsToActorState(() => postgresActors({ schema: "user", pool: poolWith({ options, types, max: 2 }) }));
});

describe("the fence", () => {
  it.each([
    ["committed", ""],
    ["serializable", SERIALIZABLE],
  ])("makes a claim wait for a commit in flight, and stops the next one (%s)", async (name, options) => {
    const [first, second] = [
      await open(name, { pool: poolWith({ options }) }),
      await open(name, { pool: poolWith({ options }) }),
    ];
    const [old, other] = [await first.claim(0), await first.claim(1)];
    const unblock = await blockCommits();
    const committing = old.commit({ actors: [actor("a")], counters: new Map([["sent", 7]]) });
    await untilWaiting(1);
    const claiming = second.claim(0);
    await untilWaiting(2);
    await unblock();
    expect([await committing, (await claiming).counters.get("sent")]).toEqual([COMMITTED, 7]);
    const outcomes = await Promise.all(
      [old, other].map((each) => each.commit({ actors: [actor(`of ${each.shard}`)] })),
    );
    expect(outcomes).toEqual([FENCED, COMMITTED]);
    await old.ended;
    expect(idsOf(await second.list({ limit: 9 }))).toEqual(["a", "of 1"]);
  });

  it("stops an empty commit and the expiry of a former owner", async () => {
    const [first, second] = [await open("former"), await open("former")];
    const [reader, sweeper] = [await first.claim(0), await first.claim(1)];
    await sweeper.commit({ actors: [actor("a", { expiresAtMs: 1 })] });
    await Promise.all([second.claim(0), second.claim(1)]);
    expect([await reader.commit({}), await sweeper.expire(2)]).toEqual([FENCED, FENCED]);
    expect((await second.count()).total).toBe(1);
  });
});

describe("a commit", () => {
  it("takes one round trip for the keyed events of several shards", async () => {
    const pool = poolWith();
    let statements = 0;
    pool.on("connect", (client) => {
      const query = client.query.bind(client) as (text: string, values?: unknown[]) => unknown;
      Object.assign(client, { query: (text: string, values?: unknown[]) => (statements++, query(text, values)) });
    });
    const kind = await open("trips", { pool });
    const shards = await Promise.all([0, 1, 2].map((shard) => kind.claim(shard)));
    statements = 0;
    const outcomes = await Promise.all(
      shards.map((each, n) =>
        each.commit({ actors: [actor(`a${n}`)], keys: [{ id: `a${n}`, key: "k", expiresAtMs: 1 }] }),
      ),
    );
    expect([outcomes, statements]).toEqual([[COMMITTED, COMMITTED, COMMITTED], 1]);
  });

  it("whose data the server rejects fails alone, and its claim goes on", async () => {
    const kind = await open("rejected");
    const [bad, good] = [await kind.claim(0), await kind.claim(1)];
    const outcomes = await Promise.all([
      bad.commit({ actors: [actor("a"), actor("a")] }),
      good.commit({ actors: [actor("c")] }),
    ]);
    expect(outcomes).toMatchObject([{ status: "failed", error: { code: "STATE_UNAVAILABLE" } }, COMMITTED]);
    expect(await bad.commit({ actors: [actor("d")] })).toEqual(COMMITTED);
    expect(idsOf(await kind.list({ limit: 9 }))).toEqual(["c", "d"]);
  });

  it("fails without a connection, and has an unknown outcome when the connection is lost", async () => {
    const real = poolWith();
    let isDown = false;
    const pool: SqlPool = {
      connect: () => (isDown ? Promise.reject(new Error("no connection")) : real.connect()),
      end: () => real.end(),
    };
    const shard = await (await open("lost", { pool })).claim(0);
    isDown = true;
    expect(await shard.commit({ actors: [actor("a")] })).toMatchObject({ status: "failed" });
    isDown = false;
    const unblock = await blockCommits();
    const committing = shard.commit({ actors: [actor("a")] });
    await untilWaiting(1);
    await admin.query("select pg_terminate_backend(pid) from pg_locks where not granted");
    expect(await committing).toMatchObject({ status: "unknown", error: { code: "STATE_UNAVAILABLE" } });
    await unblock();
    await shard.ended;
    expect(await shard.commit({})).toEqual(FENCED);
  });

  it("that times out has an unknown outcome, and the next claim sees what became of it", async () => {
    const patient = await open("slow");
    const real = poolWith();
    let isDown = false;
    const pool: SqlPool = {
      connect: () => (isDown ? Promise.reject(new Error("no connection")) : real.connect()),
      end: () => real.end(),
    };
    const state = postgresActors({ pool, statementTimeoutMs: 2_000 });
    const shard = await eventually(async () => (await state.open("slow")).claim(0));
    const unblock = await blockCommits();
    // Without a further connection, the host cannot cancel the statement that it gives up.
    real.once("acquire", () => (isDown = true));
    const committing = shard.commit({ actors: [actor("a")] });
    await untilWaiting(1);
    expect(await committing).toMatchObject({ status: "unknown" });
    const claiming = patient.claim(0);
    await untilWaiting(2);
    await unblock();
    expect((await (await claiming).load(["a"])).actors.size).toBe(1);
  });
});

describe("the idle shards of several kinds", () => {
  async function claimAll(prefix: string) {
    const { pool, statements } = countedPool(connectionString);
    const state = postgresActors({ pool, shards: 4 });
    const kinds = await Promise.all(["a", "b", "c"].map((name) => state.open(prefix + name)));
    const shards = await Promise.all(kinds.flatMap((kind) => [0, 1, 2, 3].map((shard) => kind.claim(shard))));
    statements.length = 0;
    return { kinds, shards, statements };
  }

  it("share one statement for their presence, one to confirm their claims, and one to find nothing expired", async () => {
    const { kinds, shards, statements } = await claimAll("idle_");
    await Promise.all(kinds.map(async (kind) => kind.announce?.("host", 1_000)));
    expect(statements.splice(0)).toHaveLength(1);
    expect(await Promise.all(shards.map((shard) => shard.commit({})))).toEqual(shards.map(() => COMMITTED));
    expect(statements.splice(0)).toHaveLength(1);
    const outcomes = await Promise.all(shards.map((shard) => shard.expire(1)));
    expect(outcomes).toEqual(shards.map(() => ({ ...COMMITTED, ids: [], hasMore: false })));
    expect(statements).toHaveLength(1);
  });

  it("each get their own answer from a shared statement", async () => {
    const { shards } = await claimAll("mixed_");
    const rival = await open("mixed_b");
    await shards[2]?.commit({ actors: [actor("due", { expiresAtMs: 5 }), actor("later", { expiresAtMs: 6 })] });
    await rival.claim(1);
    const confirmed = await Promise.all(shards.map((shard) => shard.commit({})));
    expect(confirmed).toEqual(shards.map((_, place) => (place === 5 ? FENCED : COMMITTED)));
    await rival.claim(3);
    const outcomes = await Promise.all(shards.map((shard) => shard.expire(5)));
    const expired = outcomes.map((outcome) => (outcome.status === "committed" ? outcome.ids.join() : outcome.status));
    expect(expired).toEqual(["", "", "due", "", "", "fenced", "", "fenced", "", "", "", ""]);
  });
});

describe("shards that are claimed together", () => {
  const SHARDS = [0, 1, 2, 3];

  /** Another host holds the shards of a new kind. */
  async function heldElsewhere(name: string) {
    const former = await open(name);
    const held = await Promise.all(SHARDS.map((shard) => former.claim(shard)));
    const { pool, statements } = countedPool(connectionString);
    const kind = await open(name, { pool });
    statements.length = 0;
    return { held, kind, statements };
  }

  it("share one statement for their claims and one for their wake times", async () => {
    const { held, kind, statements } = await heldElsewhere("together");
    const sleepers = (shard: number) => [3, 1, 2].map((wakeAtMs) => actor(`${shard}\0${wakeAtMs}`, { wakeAtMs }));
    for (const each of held)
      await each.commit({ actors: sleepers(each.shard), counters: new Map([["sent", each.shard + 1]]) });
    const shards = await Promise.all(SHARDS.map((shard) => kind.claim(shard)));
    expect(shards.map(({ counters }) => counters.get("sent"))).toEqual([1, 2, 3, 4]);
    // A process's first claim also shuts older releases out.
    await expect.poll(() => statements).toHaveLength(2);
    expect(statements.splice(0)).toEqual([
      expect.stringContaining("actors_claim"),
      expect.stringContaining("set oldest_reader"),
    ]);
    const queries = [
      { untilMs: 9, limit: 1 },
      { untilMs: 2, limit: 9 },
      { untilMs: 9, limit: 9, after: { id: "2\u00002", wakeAtMs: 2 } },
      { untilMs: 0, limit: 9 },
    ] as const;
    const pages = await Promise.all(queries.map(async (query, place) => (await shards[place]?.wakeTimes(query)) ?? []));
    expect(pages.map((page) => page.map(({ id }) => id.replace("\0", "/")))).toEqual([
      ["0/1"],
      ["1/1", "1/2"],
      ["2/3"],
      [],
    ]);
    expect(statements).toHaveLength(1);
    expect(await Promise.all(held.map((each) => each.commit({})))).toEqual(SHARDS.map(() => FENCED));
  });

  it("do not wait for the one that has a commit in flight", async () => {
    const { held, kind } = await heldElsewhere("busy");
    const unblock = await blockCommits();
    const committing = held[0]?.commit({ actors: [actor("a")], counters: new Map([["sent", 7]]) });
    await untilWaiting(1);
    const [busy, ...others] = SHARDS.map((shard) => kind.claim(shard));
    await Promise.all(others);
    await untilWaiting(2);
    await unblock();
    expect([await committing, (await busy)?.counters.get("sent")]).toEqual([COMMITTED, 7]);
  });

  it("leave a shard to its owner if its claim is aborted before it is sent", async () => {
    const { held, kind } = await heldElsewhere("withdrawn");
    const unwanted = new AbortController();
    const claims = SHARDS.map((shard) => kind.claim(shard, shard === 1 ? { signal: unwanted.signal } : {}));
    unwanted.abort();
    const outcomes = await Promise.allSettled(claims);
    expect(outcomes.map(({ status }) => status)).toEqual(["fulfilled", "rejected", "fulfilled", "fulfilled"]);
    expect(await Promise.all(held.map((each) => each.commit({})))).toEqual([FENCED, COMMITTED, FENCED, FENCED]);
  });

  it("get different tokens if they are the same shard", async () => {
    const { kind } = await heldElsewhere("twice");
    const [first, second] = await Promise.all([kind.claim(0), kind.claim(0)]);
    expect(second.token).toBeGreaterThan(first.token);
  });
});

describe("the schema", () => {
  it("is shared with workflows, and is created only by migrate() if autoMigrate is off", async () => {
    await using runs = postgresState({ connectionString, schema: "shared" });
    await runs.initialize();
    await using state = postgresActors({ connectionString, schema: "shared", autoMigrate: false });
    await expect(state.open("order")).rejects.toThrow("call migrate()");
    await state.migrate();
    expect((await state.open("order")).shards).toBe(64);
  });

  it("of a newer release is used if it allows that, and otherwise gives up no shard to this one", async () => {
    const kind = await open("order", { schema: "newer" });
    await admin.query("insert into newer.actor_migrations values (4, 'adds something', 1)");
    const shard = await (await open("order", { schema: "newer" })).claim(0);
    await admin.query("insert into newer.actor_migrations values (5, 'changes something', 5)");
    await expect(kind.claim(0)).rejects.toThrow("update fractal-tree");
    await expect(open("order", { schema: "newer" })).rejects.toThrow("update fractal-tree");
    expect((await admin.query("select token::float8 from newer.actor_shards")).rows).toEqual([{ token: shard.token }]);
  });
});

it("keeps the password out of errors", async () => {
  const url = connectionString.replace("test@", "nobody:s3cret@");
  const failures = [() => open("order", { connectionString: url }), async () => postgresActors(url as never)];
  for (const fail of failures) {
    const error: unknown = await fail().catch((thrown: unknown) => thrown);
    expect([error instanceof Error, inspect(error).includes("s3cret")]).toEqual([true, false]);
  }
});
