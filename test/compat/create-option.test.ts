/** A host of release ffb50437 does not know the option `create`. It must not apply such an event without it. */
import { afterAll, expect, test } from "vitest";
import { PATIENCE_MS } from "../support/patience.js";
import { stopPostgres, writeDump } from "./postgres-dumps.js";
import { loadRelease } from "./releases.js";
import { asHost, finish, leaveWaiting } from "./stored-create-option.js";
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
