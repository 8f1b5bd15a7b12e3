/** Checkpoints and wakes beside earlier releases, and the backup file that 0.5.0 does not know. */
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { afterAll, expect, it, vi } from "vitest";
import { assertTaskFilesPresent, verifyTaskFiles } from "../../src/cli/backup/backlog-file.js";
import type { LogImage } from "../../src/log/backup/image.js";
import { startNatsServer } from "../support/nats-server.js";
import { queryOnce } from "../support/postgres-replica.js";
import type { Release } from "./entry-points.js";
import { emptyDatabase, stopPostgres } from "./postgres-dumps.js";
import { loadRelease } from "./releases.js";
import { startShop } from "./stored-app.js";
import { restoreBackup, withQueue, writeBackup } from "./stored-backlog.js";
import { MARKED_VALUES, markedValues } from "./stored-checkpoints.js";
import { dataFolder } from "./stored-formats.js";

const [previous, current] = await Promise.all([loadRelease("d39edd44"), loadRelease("current")]);
afterAll(stopPostgres);

it.for(["postgres", "jetstream"])("checkpoints, wake and delete work under a root of 0.5.0 on %s", async (engine) => {
  await using nats = engine === "jetstream" ? await startNatsServer({ jetstream: true }) : null;
  const storage = nats === null ? await emptyDatabase() : engine;
  const options = nats === null ? {} : { nats: nats.url };
  await using old = await startShop(previous, storage, options);
  await using app = await startShop(current, storage, options);
  const stored = async (): Promise<readonly unknown[]> =>
    nats === null
      ? await queryOnce({ connectionString: storage }, "select from fractal_tree.task_checkpoints")
      : (await app.store.list("ft/checkpoints/")).entries;
  const worker = await app.tasks.work({}, { types: ["job"] });
  await old.tasks.create({ type: "job", id: "t" });
  const first = await worker.next();
  const woken = vi.fn<() => void>();
  const waking = app.tasks.wake("t").then(woken);
  await first.checkpoint("a", () => "first");
  expect((await app.tasks.explain("t")).state).toBe("running");
  expect(woken).not.toHaveBeenCalled();
  await first.fail(current.snooze(86_400_000));
  await waking;
  const second = await worker.next();
  expect(await second.checkpoint("a", () => "second")).toBe("first");
  await second.fail("no", { isFinal: true });
  await app.tasks.wake("t");
  expect(await stored()).not.toEqual([]);
  await app.tasks.delete("t");
  expect([await stored(), old.isRoot]).toEqual([[], true]);
});

it.for(["postgres", "folder"])(
  "0.6.0 takes over a task with a Buffer and an error, and hands it back, on %s",
  async (engine) => {
    await using data = await dataFolder();
    const storage = engine === "postgres" ? await emptyDatabase() : `file:${data.path}`;
    const attempt = async (release: Release, work: (name: string) => unknown): Promise<unknown[]> => {
      await using app = await startShop(release, storage, {});
      await app.tasks.create({ type: "job", id: "t" });
      await using claim = await (await app.tasks.work({}, { types: ["job"] })).next();
      await claim.checkpoint(`token ${claim.token}`, () => 1);
      return await Promise.all(Object.keys(MARKED_VALUES).map((name) => claim.checkpoint(name, () => work(name))));
    };
    const plain = markedValues(new Uint8Array([104, 105]), { name: "Error", message: "gone", code: 404 });
    expect(await attempt(current, (name) => MARKED_VALUES[name])).toStrictEqual(Object.values(MARKED_VALUES));
    expect(await attempt(await loadRelease("60b15800"), () => "again")).toStrictEqual(Object.values(plain));
    expect(await attempt(current, () => "again")).toStrictEqual(Object.values(MARKED_VALUES));
  },
);

it("a backup has the largest checkpoints, and its check finds their file damaged, missing or outdated", async () => {
  await using data = await dataFolder();
  await writeBackup(current, data.path, (_, database) =>
    withQueue(current, database, async (tasks) => {
      await tasks.create({ type: "job" });
      await using claim = await (await tasks.work({}, { types: ["job"] })).next();
      for (const name of "ab") await claim.checkpoint(name, () => new Uint8Array(4_194_299));
    }),
  );
  const restored = { connectionString: await restoreBackup(current, data.path) };
  const sizes = await queryOnce(restored, "select length(value) from fractal_tree.task_checkpoints");
  expect(sizes).toEqual([{ length: 4_194_304 }, { length: 4_194_304 }]);

  const file = join(data.path, "shop.backup");
  const info = await current.verifyBackup(file);
  const path = `${file}.checkpoints`;
  expect((await verifyTaskFiles(file, info)).checkpoints).toEqual({ file: path, count: 2 });
  await writeFile(path, (await readFile(path)).subarray(0, -20));
  await expect(verifyTaskFiles(file, info)).rejects.toThrow(".checkpoints cannot be used: it is damaged");
  await rm(path);
  await expect(assertTaskFilesPresent(file, info, {} as LogImage)).rejects.toThrow("missing, and holds 2 checkpoints");

  // Release 0.5.0 overwrites a backup without counting checkpoints, and leaves their file in place.
  const backlog = gunzipSync(await readFile(`${file}.backlog`)).toString();
  await writeFile(`${file}.backlog`, gzipSync(backlog.replace(',"checkpoints":2', "")));
  await writeFile(path, "of an earlier backup");
  expect((await verifyTaskFiles(file, info)).checkpoints).toBeUndefined();
});
