/** The file of a backup that holds the tasks' checkpoints. */
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { afterAll, expect, it } from "vitest";
import { assertTaskFilesPresent, verifyTaskFiles } from "../../src/cli/backup/backlog-file.js";
import type { LogImage } from "../../src/log/backup/image.js";
import { queryOnce } from "../support/servers/postgres-replica.js";
import { stopPostgres } from "./postgres-dumps.js";
import { loadRelease } from "./releases.js";
import { restoreBackup, withQueue, writeBackup } from "./stored/stored-backlog.js";
import { dataFolder } from "./stored/stored-formats.js";

const current = await loadRelease("current");
afterAll(stopPostgres);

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
