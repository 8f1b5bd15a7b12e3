/** Rooms on every storage and transport. */
import { expect, it, onTestFinished } from "vitest";
import { type App, type AppOptions, startApp } from "../../src/app.js";
import { quiet } from "../actors/live/kit.js";
import { enter, idsIn, member, say } from "../actors/live/rooms-kit.js";
import { scratchFolder } from "../log/raft/folders.js";
import { eventually } from "../support/eventually.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

const lobbyOf = (app: App) => app.live.of(member).room("lobby");

async function nats(): Promise<string> {
  const server = await startNatsServer({ jetstream: true });
  onTestFinished(() => server.stop());
  return server.url;
}

async function postgres(): Promise<string> {
  const server = await startPostgres(await findPostgres());
  onTestFinished(async () => await server[Symbol.asyncDispose]());
  return server.connectionString;
}

it.for<[string, () => Promise<Pick<AppOptions, "storage" | "nats">>]>([
  ["PostgreSQL", async () => ({ storage: await postgres() })],
  ["PostgreSQL with NATS", async () => ({ storage: await postgres(), nats: await nats() })],
  ["JetStream", async () => ({ storage: "jetstream", nats: await nats() })],
])("a room on %s carries a burst, and outlasts the root's stop", async ([, open]) => {
  const options = { name: "chat", logger: quiet, ...(await open()) };
  await using root = await startApp(options);
  await using other = await startApp(options);
  await enter(root.live.of(member), "ada");
  const { heard } = await enter(other.live.of(member), "bob");
  await eventually(async () => expect(await idsIn(lobbyOf(root))).toBe("ada,bob"));
  const texts = Array.from({ length: 600 }, (_, n) => (n < 15 ? `${n}`.padEnd(100_000) : n));
  await Promise.all(texts.map((text) => lobbyOf(root).broadcast(say(text))));
  await eventually(() => expect(heard.length).toBe(texts.length));
  await root.stop();
  await eventually(async () => expect(await idsIn(lobbyOf(other))).toBe("bob"));
  expect(heard).toEqual(texts);
});

it("a room works on a folder", async () => {
  using folder = scratchFolder();
  await using app = await startApp({ name: "chat", storage: `file:${folder.path}`, logger: quiet });
  const { heard } = await enter(app.live.of(member), "ada");
  await lobbyOf(app).broadcast(say(1));
  expect([heard, await idsIn(lobbyOf(app))]).toEqual([[1], "ada"]);
});
