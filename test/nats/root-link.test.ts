/** A root and its pool talk within their process, also while another root uses the same subjects. */
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { beforeAll, expect, it } from "vitest";
import { startApp } from "../../src/app.js";
import { downSubject, upSubject } from "../../src/tree/protocol/subjects.js";
import { recorder } from "../app/shop.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { findPostgres, type Postgres, startPostgres } from "../support/servers/postgres.js";
import { startTcpProxy } from "../support/servers/tcp-proxy.js";

let nats: string;
let postgres: Postgres;
let observer: NatsConnection;

beforeAll(async () => {
  const server = await startNatsServer({ jetstream: true });
  nats = server.url;
  postgres = await startPostgres(await findPostgres());
  observer = await connect({ servers: nats });
  return async () => {
    await observer.close();
    await Promise.all([server.stop(), postgres[Symbol.asyncDispose]()]);
  };
});

const optionsOf = (name: string) => ({ name, nats, failoverMs: 3_000, logger: recorder().logger });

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
    await expect(observer.request(subject.replace(".up.", ".down."))).rejects.toThrow("no responders");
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
