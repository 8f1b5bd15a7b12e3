/** The functions for backups load their code at the first call, and must not read their options any later for that. */
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { backupLog, createNode, memoryLog, memoryTransport } from "../../src/index.js";
import { hosting, stores } from "../../src/services.js";

test("two backups that share one object of options write two files", async () => {
  const folder = await mkdtemp(join(tmpdir(), "backups-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const log = memoryLog();
  await using root = createNode({ path: "shop", transport: memoryTransport(), ...hosting(log) });
  await root.start();
  await stores(root).put("price", 35);

  const options = { log, file: join(folder, "first") };
  const first = backupLog("shop", options);
  options.file = join(folder, "second");
  await Promise.all([first, backupLog("shop", options)]);
  expect((await readdir(folder)).toSorted()).toEqual(["first", "second"]);
});
