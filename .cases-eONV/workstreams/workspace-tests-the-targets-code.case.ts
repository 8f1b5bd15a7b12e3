// In a repository with npm workspaces a stream changes a package and runs a test that imports it: the test sees the change, or cannot import it, but never the target's old code.
import { spawnSync } from "node:child_process";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting, workstreams } from "fractal-tree/services";
import { scratchFolder, verdict } from "./kit.js";

const node = createNode({ path: "team", transport: memoryTransport(), ...hosting(memoryLog()) });
await node.start();
const target = scratchFolder();
mkdirSync(join(target, "packages/prices"), { recursive: true });
mkdirSync(join(target, "node_modules/@shop"), { recursive: true });
writeFileSync(join(target, "packages/prices/index.js"), `module.exports = "old";`);
symlinkSync("../../packages/prices", join(target, "node_modules/@shop/prices")); // as npm install makes it
writeFileSync(join(target, "test.cjs"), `process.stdout.write(require("@shop/prices"));`);

await workstreams(node).work({
  change: async ({ workspace, writeFile }) => {
    await writeFile("packages/prices/index.js", `module.exports = "new";`);
    return spawnSync(process.execPath, ["test.cjs"], { cwd: workspace, encoding: "utf8" }).stdout;
  },
});
const { change } = await (
  await workstreams(node).open("prices", { target, streams: [{ id: "change" }] })
).converge({ timeoutMs: 40_000 });
verdict(change !== "old", { theTestSaw: change });
