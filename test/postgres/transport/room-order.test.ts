/** Slow members make a broadcast yield, and the presence of another replica's members must wait for it. */
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { liveKind, startApp } from "../../../src/app.js";
import { quiet } from "../../actors/live/kit.js";
import { eventually } from "../../support/eventually.js";
import { findPostgres, startPostgres } from "../../support/servers/postgres.js";

const IDS = Array.from({ length: 20 }, (_, index) => `reader-${index}`);

it("shows a member's leave only after every member has its farewell", async () => {
  const told = new Set<string>();
  const read = ({ context }: { context: { id: string } }): void => {
    if (context.id === "writer") return;
    told.add(context.id);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 55);
  };
  const context = ({ input }: { input: unknown }) => ({ id: input as string });
  const member = liveKind("member", createMachine({ context, on: { bye: { actions: read } } }));
  await using server = await startPostgres(await findPostgres());
  const options = { name: "chat", storage: server.connectionString, logger: quiet };
  await using here = await startApp(options);
  await using there = await startApp(options);
  const lobby = here.live.of(member).room("lobby");
  await Promise.all(IDS.map(async (id) => (await here.live.of(member).start(id, id)).join("lobby")));
  const writer = await there.live.of(member).start("writer", "writer");
  await writer.join("lobby");
  await eventually(async () => expect(await lobby.members()).toHaveLength(IDS.length + 1));
  const changes = lobby.watch();
  await changes.next();

  await there.live.of(member).room("lobby").broadcast({ type: "bye" });
  await writer.stop();
  expect((await changes.next()).value).toMatchObject({ left: [{ id: "writer" }] });
  expect(told.size).toBe(IDS.length);
  await changes.return?.();
});
