/** Release 13405a03 knows no posts and no queued signals. It shares their database, and loses none of them. */
import { afterAll, expect, test } from "vitest";
import { stopPostgres, writeDump } from "./postgres-dumps.js";
import { loadRelease } from "./releases.js";
import { dataFolder } from "./stored-formats.js";
import { asHost, finish, leaveWaiting, prepare } from "./stored-transactions.js";

afterAll(stopPostgres);

test("posts and signals wait while release 13405a03 runs, and a rollback repeats none", async () => {
  const [current, previous] = await Promise.all([loadRelease("current"), loadRelease("13405a03")]);
  await using data = await dataFolder();
  await writeDump(data.path, async (database) => {
    await asHost(previous, database, async (books, flows) => {
      await prepare(books, flows);
      await leaveWaiting(current, database);
      expect((await books.send("b-1", { type: "other" })).context).toEqual({ notes: [] });
    });
    for (const release of [current, previous, current]) await asHost(release, database, finish);
  });
});
