/** A folder takes no more writes. A deleted folder stands for a full disk, which ends the storage in the same way. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { scratchFolder } from "../../log/raft/folders.js";
import { counter, double, recorder, startShop, welcome } from "../shop.js";
import { needsPosix } from "../../support/needs-posix.js";

it("writes that a folder cannot take are rejected with the folder's error", async () => {
  needsPosix("deleting a folder whose files are open");
  using folder = scratchFolder();
  const dir = join(folder.path, "data");
  await using app = await startShop({ storage: `file:${dir}`, shutdownTimeoutMs: 500, logger: recorder().logger });
  rmSync(dir, { recursive: true });
  const writeAll = async (): Promise<readonly string[]> => {
    const writes = [
      async () => await app.actors.of(counter).create("c"),
      async () => await app.tasks.create(double, 1),
      async () => await app.store.put("key", 1),
      async () => await app.workflows.of(welcome).start({ name: "Ada" }),
    ];
    return await Promise.all(writes.map((write) => write().then(() => "written", String)));
  };
  const expected = Array.from(
    { length: 4 },
    () => expect.stringContaining(`shop cannot use its folder: ${dir} was deleted`) as unknown,
  );
  expect(await writeAll()).toEqual(expected);
  expect(await app.ended).toBe("failed");
  expect(await writeAll()).toEqual(expected);
});
