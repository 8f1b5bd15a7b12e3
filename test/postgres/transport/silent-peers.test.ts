/** A silent database host holds up no client, and a silent client keeps no session and no shard. */
import { spawn } from "node:child_process";
import { Client, Pool } from "pg";
import { beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { createMachine } from "xstate";
import { postgresActors } from "../../../src/actors/state/postgres/postgres-actors.js";
import { LOCKED_ANSWER_BYTES } from "../../../src/actors/state/postgres/statements.js";
import type { KindStore } from "../../../src/actors/state/state.js";
import { actorKind, connectApp, startApp } from "../../../src/app.js";
import { Checkout } from "../../../src/base/postgres/checkout.js";
import { createPool } from "../../../src/base/postgres/database.js";
import { queryJson, type SqlPool } from "../../../src/base/postgres/session.js";
import { actor, COMMITTED } from "../../actors/state/samples.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { startPgBouncer } from "../../support/servers/pgbouncer.js";
import { freePort } from "../../support/ports.js";
import { emptyServerFolder, findPostgres, type Postgres, runPostgres } from "../../support/servers/postgres.js";
import { startSilentServer } from "../../support/servers/silent-server.js";
import { startTcpProxy } from "../../support/servers/tcp-proxy.js";

let server: Postgres;
let port: number;
const urlOf = (...ports: readonly number[]): string =>
  `postgresql://test@${ports.map((each) => `127.0.0.1:${each}`).join()}/postgres`;

beforeAll(async () => {
  const programs = await findPostgres();
  const folder = emptyServerFolder(programs);
  port = await freePort();
  const overTcp = ["-c", "listen_addresses=127.0.0.1", "-p", String(port)];
  server = await runPostgres(programs, folder, (program, args, options) =>
    spawn(program, [...args, ...overTcp], options),
  );
  return () => server[Symbol.asyncDispose]();
});

async function tcpSettingsOf(url: string, waitMs: number = PATIENCE_MS): Promise<unknown> {
  const pool = await createPool(url, 1, 4_000);
  onTestFinished(() => pool.end());
  const checkout = await Checkout.from(pool, waitMs);
  const statement =
    "select json_object_agg(name, setting::integer)::text as json from pg_settings where name ~ '^tcp_'";
  const [settings] = await queryJson(checkout, statement).finally(() => checkout.release(false));
  return settings;
}

describe.runIf(process.platform === "linux")("the server's timeouts for a vanished client", () => {
  it("cover a session that sends and one that is idle", async () => {
    const keepalives = { tcp_keepalives_idle: 2, tcp_keepalives_interval: 1, tcp_keepalives_count: 5 };
    expect(await tcpSettingsOf(urlOf(port))).toEqual({ tcp_user_timeout: 4_000, ...keepalives });
  });

  it("follow the failoverMs of an application on each of its connections", async () => {
    const query = vi.spyOn(Client.prototype, "query");
    onTestFinished(() => query.mockRestore());
    await (await startApp({ name: "shop", storage: urlOf(port), schema: "timeouts", failoverMs: 20_000 })).stop();
    const { calls, contexts } = query.mock;
    const firstValues = Array.from(new Set(contexts), (client) => calls[contexts.indexOf(client)]?.[1]);
    expect(firstValues.length).toBeGreaterThan(2);
    for (const values of firstValues) expect(values).toContain(20_000);
  });

  it("stay if they are lower", async () => {
    const url = `${urlOf(port)}?options=${encodeURIComponent("-c tcp_user_timeout=3000")}`;
    expect(await tcpSettingsOf(url)).toMatchObject({ tcp_user_timeout: 3_000 });
  });

  it("do not reach the connections that PgBouncer shares", async () => {
    await using bouncer = await startPgBouncer(server, `host=127.0.0.1 port=${port} pool_mode=session`);
    expect(await tcpSettingsOf(bouncer.connectionString)).toMatchObject({ tcp_user_timeout: 0 });
  });
});

it("a pool passes silent hosts before their attempts time out, and closes their sockets", async () => {
  await using silent = await startSilentServer();
  await tcpSettingsOf(urlOf(silent.port, silent.port, port), 9_000);
  await expect.poll(() => silent.counts, { timeout: 5_000 }).toEqual({ opened: 2, closed: 2 });
});

describe("a statement on the only connection of a pool with two hosts", () => {
  it.concurrent("fails before its timeout if its host falls silent, and the next one succeeds", async () => {
    await using proxy = await startTcpProxy(port);
    const pool = await createPool(urlOf(proxy.port, port), 1);
    const first = await Checkout.from(pool, 20_000);
    proxy.pause();
    await expect(first.query("select 1").finally(() => first.release(true))).rejects.toThrow("Connection terminated");
    expect(await lastAnswerOf(pool, await Checkout.from(pool, PATIENCE_MS), 0)).toEqual([1]);
  });

  it.concurrent("goes on if it is only slow", async () => {
    const pool = await createPool(urlOf(port, port), 1);
    expect(await lastAnswerOf(pool, await Checkout.from(pool, PATIENCE_MS), 6)).toEqual([1]);
  });

  it.concurrent("waits for its silent host while no other accepts writes", async () => {
    await using proxy = await startTcpProxy(port);
    await using other = await startSilentServer();
    const pool = await createPool(urlOf(proxy.port, other.port), 1);
    const checkout = await Checkout.from(pool, PATIENCE_MS);
    const { opened } = other.counts;
    proxy.pause();
    const answer = lastAnswerOf(pool, checkout, 0);
    await vi.waitUntil(() => other.counts.opened > opened, PATIENCE_MS);
    proxy.resume();
    expect(await answer).toEqual([1]);
  });

  function lastAnswerOf(pool: SqlPool, checkout: Checkout, seconds: number): Promise<unknown> {
    return queryJson(checkout, "select '1' as json from pg_sleep($1)", [seconds]).finally(() => {
      checkout.release(false);
      return pool.end();
    });
  }
});

describe("a statement that locks a shard has a short answer", () => {
  const names = Array.from({ length: 1_000 }, (_, number) => String(number).padStart(100, "0"));

  /** Fails the test if a function that locks a shard has a long answer. */
  function watchedPool(): SqlPool {
    const pool = new Pool({ connectionString: urlOf(port) }).on("error", () => {});
    let longest = 0;
    pool.on("connect", (client) => {
      const query = client.query.bind(client);
      const watched = async (text: string, values?: unknown[]): Promise<unknown> => {
        const result = await query(text, values);
        if (/actors_(take_posts|claim|write|expire)/.test(text))
          longest = Math.max(longest, JSON.stringify(result.rows ?? []).length);
        return result;
      };
      Object.assign(client, { query: watched });
    });
    onTestFinished(async () => {
      await pool.end();
      expect(longest).toBeGreaterThan(0);
      expect(longest).toBeLessThan(2 * LOCKED_ANSWER_BYTES);
    });
    return pool;
  }

  function open(kind: string): Promise<KindStore> {
    const state = postgresActors({ pool: watchedPool() });
    onTestFinished(() => state.close());
    return state.open(kind);
  }

  it("when it takes large posts", async () => {
    const states = { open: { on: { pay: "paid" } }, paid: { on: { ship: "shipped" } }, shipped: {} };
    const order = actorKind("order", createMachine({ initial: "open", states }));
    await using app = await startApp({ name: "shop", storage: watchedPool(), schema: "posts", actors: [order] });
    await using client = await connectApp({ name: "shop", storage: urlOf(port), schema: "posts" });
    const posts = client.actors.of("order");
    const ids = ["a", "b", "c"];
    for (const id of ids) {
      await posts.create(id, {});
      for (const type of ["pay", "ship"]) await posts.post(id, { type, text: "x".repeat(100_000) });
    }
    for (const id of ids) await expect.poll(async () => (await app.actors.of(order).get(id))?.value).toBe("shipped");
  });

  it("when it claims shards with many counters", async () => {
    const kind = await open("counters");
    const counters = new Map(names.map((name, number) => [name, number]));
    const claimAll = () => Promise.all([0, 1, 2, 3].map((shard) => kind.claim(shard)));
    for (const claim of (await claimAll()).slice(1)) expect(await claim.commit({ counters })).toEqual(COMMITTED);
    expect((await claimAll()).map((claim) => claim.counters)).toEqual([new Map(), counters, counters, counters]);
    expect((await kind.claim(1)).counters).toEqual(counters);
  });

  it("when a commit repeats many keys", async () => {
    const claim = await (await open("keys")).claim(0);
    const keys = names.map((key) => ({ id: "a", key, expiresAtMs: 9_000_000_000_000 }));
    expect(await claim.commit({ keys: keys.slice(1) })).toEqual(COMMITTED);
    const repeated = names.slice(1).map((key) => ({ id: "a", key }));
    expect(await claim.commit({ keys })).toEqual({ status: "duplicate", keys: repeated });
  });

  it("when many actors expire", async () => {
    const claim = await (await open("expiry")).claim(0);
    await claim.commit({ actors: names.map((id) => actor(id, { expiresAtMs: 1 })) });
    const deleted: string[] = [];
    for (let hasMore = true; hasMore;) {
      const outcome = await claim.expire(2);
      if (outcome.status !== "committed") throw new Error(`the expiry is ${outcome.status}`, { cause: outcome });
      deleted.push(...outcome.ids);
      ({ hasMore } = outcome);
    }
    expect(deleted.toSorted()).toEqual(names);
  });
});
