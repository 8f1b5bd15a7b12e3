/** A root and its pool talk within their process, also while another root uses the same subjects. */
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { Client } from "pg";
import { beforeAll, expect, it } from "vitest";
import { startApp } from "../../src/app.js";
import { downSubject, upSubject } from "../../src/tree/protocol/subjects.js";
import { recorder } from "../app/shop.js";
import { PATIENCE_MS } from "../support/patience.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { findPostgres, type Postgres, startPostgres } from "../support/servers/postgres.js";
import { startTcpProxy } from "../support/servers/tcp-proxy.js";
import { StallFreeClock } from "../support/stall-free-clock.js";

let nats: string;
let postgres: Postgres;
let observer: NatsConnection;
/** A stall of this process or a server would otherwise replace the root. */
let clock: StallFreeClock;

beforeAll(async () => {
  const server = await startNatsServer({ jetstream: true });
  nats = server.url;
  postgres = await startPostgres(await findPostgres());
  observer = await connect({ servers: nats });
  const database = new Client(postgres.connectionString);
  await database.connect();
  clock = new StallFreeClock(() => Promise.all([observer.flush(), database.query("select")]));
  return async () => {
    await clock[Symbol.asyncDispose]();
    await Promise.all([observer.close(), database.end()]);
    await Promise.all([server.stop(), postgres[Symbol.asyncDispose]()]);
  };
});

/**
 * A write rejects if its replica's lease ends. By default a lease lasts `failoverMs`, of which a third may have passed
 * when the root is cut off, and the election takes up to 60 %. These tests are not about that race.
 */
const parts = { services: { leaseMs: PATIENCE_MS } };

const optionsOf = (name: string) => ({ name, nats, clock, failoverMs: 3_000, parts, logger: recorder().logger });

it.for(["postgres", "jetstream"])(
  "on %s, the root's answers reach its pool without NATS, and a watcher hears that pool",
  async (name) => {
    await using app = await startApp({
      ...optionsOf(name),
      storage: name === "postgres" ? postgres.connectionString : name,
    });
    const names = { namespace: "*", tree: name };
    const answers = observer.subscribe(downSubject(names, `${name}.replicas`));
    await observer.flush();
    await app.store.put("open", true);
    let subject = "";
    for await (const sign of observer.subscribe(upSubject(names, `${name}.replicas`), { max: 1 }))
      subject = sign.subject;
    expect(answers.getReceived()).toBe(0);
    answers.unsubscribe();
    const request = observer.request(subject.replace(".up.", ".down."), "", { timeout: PATIENCE_MS });
    await expect(request).rejects.toThrow("no responders");
  },
);

it("a new root serves every replica while the former one is cut off from its log, and after its return", async () => {
  await using proxy = await startTcpProxy(`${postgres.folder}/.s.PGSQL.5432`);
  const options = { ...optionsOf("rivals"), schema: "rivals" };
  await using former = await startApp({ ...options, storage: `postgresql://test@127.0.0.1:${proxy.port}/postgres` });
  await using next = await startApp({ ...options, storage: postgres.connectionString });
  expect(former.isRoot).toBe(true);

  proxy.pause();
  await expect.poll(() => next.isRoot).toBe(true);
  await next.store.put("open", 1);
  expect(await former.store.get("open")).toMatchObject({ value: 1 });

  proxy.resume();
  await former.store.put("open", 2);
  await expect.poll(() => [former.isRoot, next.isRoot]).toEqual([false, true]);
  await next.stop();
  expect(await former.store.get("open")).toMatchObject({ value: 2 });
});
