// A stream links `current` to a folder of its workspace by an absolute path: after the merge the link leads to that folder of the target, or the group fails and names it.
import { existsSync, readlinkSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting, workstreams } from "fractal-tree/services";
import { scratchFolder, verdict } from "./kit.js";

const node = createNode({ path: "team", transport: memoryTransport(), ...hosting(memoryLog()) });
await node.start();
const target = scratchFolder();

await workstreams(node).work({
  release: async ({ workspace, writeFile }) => {
    await writeFile("releases/2/index.html", "two");
    symlinkSync(join(workspace, "releases/2"), join(workspace, "current"));
  },
});
const group = await workstreams(node).open("site", {
  target,
  streams: [{ id: "release" }],
  retriesMax: 0,
  fallback: "fail",
});
const failure = await group.converge({ timeoutMs: 30_000 }).then(() => null, String);
if (failure !== null) verdict(failure.includes("current"), failure);
verdict(existsSync(join(target, "current/index.html")), {
  converged: true,
  leadsTo: readlinkSync(join(target, "current")).replace(target, "<target>"),
});
