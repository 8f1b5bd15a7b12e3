/** Bursts of large answers to a replica whose link to PostgreSQL is narrow. */
import { it } from "vitest";
import { createMachine } from "xstate";
import { actorKind, type App, liveKind, startApp } from "../../../src/app.js";
import { quiet } from "../../actors/live/kit.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { findPostgres, startPostgres } from "../../support/servers/postgres.js";
import { startTcpProxy } from "../../support/servers/tcp-proxy.js";

type Call = (app: App, id: string) => Promise<unknown>;

const text = "x".repeat(20_000);
const machine = createMachine({ context: { text } });
const live = liveKind("live", machine);
const durable = actorKind("durable", machine);
const WAIT = { timeoutMs: PATIENCE_MS };
const BURSTS: [string, Call, Call][] = [
  ["live actors", (app, id) => app.live.of(live).start(id), (app, id) => app.live.of(live).get(id, WAIT)],
  [
    "durable actors",
    (app, id) => app.actors.of(durable).create(id, {}),
    (app, id) => app.actors.of(durable).get(id, WAIT),
  ],
  ["the root", (app, id) => app.store.put(id, text), (app, id) => app.store.get(id, WAIT)],
];

it.concurrent.for(BURSTS)("a burst of calls to %s waits, and is not repeated", async ([, create, read], { expect }) => {
  await using server = await startPostgres(await findPostgres());
  await using link = await startTcpProxy(`${server.folder}/.s.PGSQL.5432`);
  const url = `postgresql://test@127.0.0.1:${link.port}/postgres`;
  await using holder = await startApp({
    name: "shop",
    storage: server.connectionString,
    actors: [durable],
    logger: quiet,
  });
  await using caller = await startApp({ name: "shop", storage: url, canBeRoot: false, logger: quiet });
  const ids = Array.from({ length: 250 }, (_, n) => `id-${n}`);
  await Promise.all(ids.map((id) => create(holder, id)));

  const carried = link.narrow(1_000_000);
  const answers = await Promise.all(ids.map((id) => read(caller, id)));
  expect(answers.filter((answer) => JSON.stringify(answer).includes(text)).length).toBe(ids.length);
  // Base64 adds a third.
  expect(carried.bytes).toBeLessThan(1.8 * ids.length * text.length);
});

it.concurrent("a new root loads a log that takes longer than a statement's timeout", async ({ expect }) => {
  await using server = await startPostgres(await findPostgres());
  await using link = await startTcpProxy(`${server.folder}/.s.PGSQL.5432`);
  const url = `postgresql://test@127.0.0.1:${link.port}/postgres`;
  await using root = await startApp({ name: "shop", storage: server.connectionString, logger: quiet });
  await Promise.all(Array.from({ length: 175 }, (_, n) => root.store.put(`id-${n}`, text)));
  await root.stop();

  link.narrow(1_000_000);
  await using next = await startApp({ name: "shop", storage: url, logger: quiet });
  expect(await next.store.get("id-174", WAIT)).toMatchObject({ value: text });
});
