/** `fractal-tree backup --all`, and its restore. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { startShop, useShop } from "../app/shop.js";
import { scratchFolder } from "../log/raft/folders.js";
import { runCli } from "./run-cli.js";

it("saves all of a running application with one command, and notices a missing file", async () => {
  using folder = scratchFolder();
  const [data, saved, restored] = [join(folder.path, "data"), join(folder.path, "saved"), join(folder.path, "new")];
  {
    await using app = await startShop({ storage: `file:${data}` });
    await useShop(app, 1);
    await runCli(["backup", saved, "--all"], { env: { FRACTAL_TREE_STORAGE: `"file:${data}"\r` } });
  }
  expect((await runCli(["restore", saved, "--dir", restored])).stdout).toContain('give name: "shop"');
  await using copy = await startShop({ storage: `file:${restored}`, failoverMs: 3_000 });
  await useShop(copy, 2);
  rmSync(join(saved, "actors.kinds.backup"));
  expect((await runCli(["backup", saved, "--verify"], { code: 1 })).stderr).toContain("lacks actors.kinds");
});
