/** A host of release ffb50437 does not know the option `create`. It must not apply such an event without it. */
import { afterAll, expect, test } from "vitest";
import { memoryActors } from "../../src/actors/state/memory.js";
import { tooOldMessage } from "../../src/base/release.js";
import { PATIENCE_MS } from "../support/patience.js";
import { stopPostgres, writeDump } from "./postgres-dumps.js";
import { loadRelease } from "./releases.js";
import { asHost, finish, kindOf, leaveWaiting } from "./stored-create-option.js";
import { dataFolder } from "./stored-formats.js";

const POLL = { timeout: PATIENCE_MS };

afterAll(stopPostgres);

test("an older host leaves such a post and those behind it, and keeps what a repeated call answers", async () => {
  const [current, old] = await Promise.all([loadRelease("current"), loadRelease("ffb50437")]);
  await using data = await dataFolder();
  await writeDump(data.path, async (database) => {
    await leaveWaiting(current, database);
    await asHost(old, database, ["book"], async (actors) => {
      const books = actors.of("book");
      await expect.poll(async () => (await books.get("other"))?.context, POLL).toEqual({ notes: ["last"] });
      expect([await books.get("posted"), await books.deadLetters()]).toEqual([null, []]);
    });
    await asHost(old, database, ["author"], async (actors) => {
      await actors.of("author").send("a", { type: "note", note: "old" });
      const { recentEvents } = await actors.of("author").explain("a");
      expect(recentEvents.map(({ type }) => type)).toEqual(["xstate.init", "tell", "ignored", "note"]);
    });
    await asHost(current, database, ["book", "author"], finish);
  });
});

test("an older host and root rejects such a send, and such a message waits for a newer host", async () => {
  const [current, old] = await Promise.all([loadRelease("current"), loadRelease("ffb50437")]);
  const options = { transport: current.memoryTransport(), commandTimeoutMs: PATIENCE_MS };
  const state = memoryActors();
  await using root = old.createNode({ path: "shop", ...options, ...old.hosting(old.memoryLog()) });
  await using node = current.createNode({ path: "shop.new", ...options });
  await Promise.all([root.start(), node.start()]);
  const oldHost = await old.actors(root).host([kindOf(old, "book")], { state });
  await current.actors(node).host([kindOf(current, "author")], { state });
  const [books, authors] = [current.actors(node).of("book"), current.actors(node).of("author")];

  const tooOld = tooOldMessage("the host shop");
  await expect(books.send("sent", { type: "note" }, { create: {} })).rejects.toThrow(tooOld);
  await authors.send("a", { type: "tell" }, { create: {} });
  await expect.poll(async () => (await authors.explain("a")).undelivered, POLL).toMatchObject([{ reason: tooOld }]);
  expect([await books.list(), await books.deadLetters()]).toEqual([[], []]);

  await using next = current.createNode({ path: "shop.next", ...options });
  await next.start();
  await current.actors(next).host([kindOf(current, "book")], { state });
  await oldHost.stop();
  await expect.poll(async () => (await books.get("told"))?.context, POLL).toEqual({ notes: ["input", "message"] });
  expect(await books.send("sent", { type: "note", note: 2 }, { create: { input: [1] } })).toMatchObject({
    context: { notes: [1, 2] },
    isHandled: true,
  });
});
