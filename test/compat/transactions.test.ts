/** Earlier releases share a database with posts, signals and creations that they do not know, and lose none of them. */
import { afterAll, expect, test } from "vitest";
import { queryOnce } from "../support/postgres-replica.js";
import { stopPostgres, writeDump } from "./postgres-dumps.js";
import { loadRelease } from "./releases.js";
import { dataFolder } from "./stored-formats.js";
import { asHost, finish, finishCreation, leaveCreation, leaveWaiting, prepare } from "./stored-transactions.js";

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

/** As a host that ends between taking a page of posts and storing it. */
const TAKE = `select fractal_tree.actors_take_posts(kind, shard, token, 100, 1000000, 9000000000000)
  from fractal_tree.actor_shards where set_config('fractal_tree.takes_creations', 'on', true) = 'on'`;

test.for(["waits", "was taken by a newer host"])(
  "release 9c5d8c58 leaves a creation that %s and the posts behind it, and serves other actors",
  async (situation) => {
    const [current, previous] = await Promise.all([loadRelease("current"), loadRelease("9c5d8c58")]);
    await using data = await dataFolder();
    await writeDump(data.path, async (connectionString) => {
      const inbox = () =>
        queryOnce({ connectionString }, "select id, sequence::int from fractal_tree.actor_inbox order by ordinal");
      await asHost(previous, connectionString, prepare);
      await leaveCreation(current, connectionString);
      if (situation !== "waits") {
        await queryOnce({ connectionString }, TAKE);
        expect(await inbox()).toMatchObject([{ sequence: 1 }, { sequence: 2 }, { sequence: 3 }]);
      }
      await asHost(previous, connectionString, async (books) => {
        await expect.poll(async () => (await books.get("b-1"))?.context).toEqual({ notes: ["other"] });
        await expect.poll(inbox).toEqual([
          { id: "b-2", sequence: null },
          { id: "b-2", sequence: null },
        ]);
        expect([await books.get("b-2"), await books.deadLetters()]).toEqual([null, []]);
      });
      for (const release of [current, previous]) await asHost(release, connectionString, finishCreation);
    });
  },
);
