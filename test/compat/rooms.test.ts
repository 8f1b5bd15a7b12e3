/** Rooms during a rolling deploy from the previous release. */
import { expect, test } from "vitest";
import { createMachine } from "xstate";
import { PATIENCE_MS } from "../support/patience.js";
import { findPostgres, startPostgres } from "../support/postgres.js";
import { loadRelease, PREVIOUS } from "./releases.js";

test("rooms work under a root of the previous release that has live actors, and after its stop", async () => {
  await using postgres = await startPostgres(await findPostgres());
  const [current, previous] = await Promise.all([loadRelease("current"), loadRelease(PREVIOUS)]);
  const logger = { debug() {}, info() {}, warn() {}, error() {} };
  const options = { name: "chat", storage: postgres.connectionString, failoverMs: PATIENCE_MS, logger };
  const heard: string[] = [];
  const machine = createMachine({ on: { "*": { actions: ({ event }) => heard.push(event.type) } } });
  const member = current.liveKind("member", machine);

  await using old = await previous.startApp(options);
  await using first = await current.startApp(options);
  await using second = await current.startApp(options);
  await old.live.of(member).start("bob");
  const ada = await first.live.of(member).start("ada");
  await ada.join("lobby");
  const lobby = second.live.of(member).room("lobby");
  await lobby.broadcast({ type: "before" });
  expect(await lobby.members()).toEqual([{ id: "ada" }]);
  for (const app of [old, second])
    expect(await app.live.of(member).list()).toMatchObject([{ id: "ada" }, { id: "bob" }]);

  await old.stop();
  await lobby.broadcast({ type: "after" });
  await expect.poll(() => heard).toEqual(["before", "after"]);
});
