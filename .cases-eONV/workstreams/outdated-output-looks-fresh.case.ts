// An output in the target is an hour older than its source: it is older in the workspace, too, so that a tool like make builds it anew.
import { mkdirSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting, workstreams } from "fractal-tree/services";
import { scratchFolder, verdict } from "./kit.js";

const node = createNode({ path: "team", transport: memoryTransport(), ...hosting(memoryLog()) });
await node.start();
const target = scratchFolder();
const hourAgo = new Date(Date.now() - 3_600_000);
mkdirSync(join(target, "out"));
for (let part = 0; part < 20; part++) {
  writeFileSync(join(target, `out/${part}.o`), "old");
  utimesSync(join(target, `out/${part}.o`), hourAgo, hourAgo);
  writeFileSync(join(target, `${part}.c`), "new");
}

await workstreams(node).work({
  build: async ({ workspace }) => {
    const timeOf = (path: string): number => statSync(join(workspace, path)).mtimeMs;
    return Array.from({ length: 20 }).filter((_, part) => timeOf(`${part}.c`) > timeOf(`out/${part}.o`)).length;
  },
});
const { build } = await (
  await workstreams(node).open("build", { target, streams: [{ id: "build" }] })
).converge({ timeoutMs: 30_000 });
verdict(build === 20, { outdatedInTarget: 20, outdatedInWorkspace: build });
