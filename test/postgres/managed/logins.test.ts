/** Logins that fail or get no answer. */
import { Socket } from "node:net";
import { it, type TestContext } from "vitest";
import { createMachine } from "xstate";
import { type App, liveKind, startApp } from "../../../src/app.js";
import { Checkout } from "../../../src/base/postgres/checkout.js";
import type { SqlPool } from "../../../src/base/postgres/session.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { managedServer } from "./server.js";

const ignore = (): void => {};

async function connect(pool: SqlPool): Promise<string> {
  const checkout = await Checkout.from(pool, PATIENCE_MS);
  checkout.release(false);
  return "connected";
}

async function start(storage: string | SqlPool, test: TestContext): Promise<{ app: App; rejections: string[] }> {
  const rejections: string[] = [];
  const warn = (fields: object, message: string): void => {
    if ("event" in fields && fields.event === "app.loginRejected") rejections.push(message);
  };
  const logger = { debug: ignore, info: ignore, warn, error: ignore };
  const app = await startApp({ name: "shop", storage, failoverMs: 3_000, logger });
  test.onTestFinished(() => app.stop());
  return { app, rejections };
}

it("closes the sockets of a failing password function, and lets all callers share one later login", async ({
  expect,
}) => {
  const sockets: Socket[] = [];
  let isFailing = true;
  const pool = (await managedServer()).poolOf({
    password: () => (isFailing ? Promise.reject(new Error("no token")) : "first"),
    stream: () => {
      const socket = new Socket();
      sockets.push(socket);
      return socket;
    },
  });
  const connectAll = (): Promise<string[]> => Promise.all([1, 2, 3].map(() => connect(pool).catch(String)));
  await expect(connect(pool)).rejects.toThrow("no token");
  await expect(pool.query("select")).rejects.toThrow("no token");
  const sinceMs = performance.now();
  for (let round = 0; round < 5; round++) expect(await connectAll()).toEqual(Array(3).fill("Error: no token"));
  expect(performance.now() - sinceMs).toBeGreaterThan(300);
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual(Array(7).fill(true));
  isFailing = false;
  expect(await connectAll()).toEqual(Array(3).fill("connected"));
});

it("makes room in a pool that is full of silent logins, but spares the oldest and the user's", async ({ expect }) => {
  const { poolOf, proxy } = await managedServer();
  const pool = poolOf({ max: 3 });
  proxy.pause();
  const [oldest, newest] = [connect(pool), connect(pool)];
  await expect.poll(() => pool.totalCount).toBe(2);
  const users = pool.query("select");
  const [queued, last] = [connect(pool), connect(pool)];
  await expect(newest).rejects.toThrow("timeout of 2000 ms");
  await expect(queued).rejects.toThrow("timeout of 2000 ms");
  proxy.resume();
  expect(await Promise.all([oldest, users, last])).toMatchObject(["connected", { rowCount: 1 }, "connected"]);
});

it.concurrent("ends an unanswered login that fills a user's pool, unless only the user waits", async (test) => {
  const { expect } = test;
  const { poolOf, proxy } = await managedServer(test);
  const [unneeded, needed] = [poolOf({ max: 1 }), poolOf({ max: 1 })];
  const settings = { ...needed.options };
  for (const pool of [unneeded, needed]) (await Checkout.from(pool, PATIENCE_MS)).release(true);
  proxy.pause();
  const [patient, blocking] = [unneeded.query("select"), needed.query("select")];
  const waiting = connect(needed);
  await expect(blocking).rejects.toThrow("timeout of 10000 ms");
  proxy.resume();
  expect(await waiting).toBe("connected");
  expect((await patient).rowCount).toBe(1);
  expect(needed.options).toEqual(settings);
});

it.concurrent("fails liveness after a rotation, but not beside a live actor, with a password function, or in an outage", async (test) => {
  const { expect } = test;
  const { url, poolOf, postgres, sql, endSessions } = await managedServer(test);
  const fixed = await start(url, test);
  const renewing = await start(poolOf({ password: () => "first" }), test);
  const session = await fixed.app.live.of(liveKind("session", createMachine({}))).start("s-1");
  await sql("alter role monday password 'second'");
  await endSessions();
  await expect.poll(() => [fixed.rejections.length, renewing.rejections.length]).toEqual([1, 1]);
  for (const { app } of [fixed, renewing]) expect(app.health).toMatchObject({ live: true, ready: false });

  void session.stop();
  await expect.poll(() => fixed.app.health).toMatchObject({ live: false, why: expect.stringContaining("restart") });
  await postgres.crash();
  await expect.poll(() => fixed.app.health.live).toBe(true);

  await postgres.restart(0);
  await sql("alter role monday password 'first'");
  await expect.poll(() => fixed.app.health).toEqual({ live: true, ready: true, why: "" });
});
