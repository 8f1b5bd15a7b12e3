// A stream unpacks an old archive, of which one file has a Latin-1 name: all files reach the target, or the group fails; none is lost without a word.
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting, workstreams } from "fractal-tree/services";
import { scratchFolder, verdict } from "./kit.js";

const node = createNode({ path: "team", transport: memoryTransport(), ...hosting(memoryLog()) });
await node.start();
const target = scratchFolder();

await workstreams(node).work({
  unpack: async ({ workspace }) => {
    mkdirSync(join(workspace, "letters"));
    writeFileSync(join(workspace, "letters/plain.txt"), "one");
    writeFileSync(Buffer.concat([Buffer.from(join(workspace, "letters/")), Buffer.from("grüße.txt", "latin1")]), "two");
  },
});
const group = await workstreams(node).open("letters", {
  target,
  streams: [{ id: "unpack" }],
  retriesMax: 0,
  fallback: "fail",
});
const failure = await group.converge({ timeoutMs: 30_000 }).then(
  () => null,
  (error) => error,
);
if (failure !== null) verdict(failure.name === "ConvergenceFailedError", String(failure));
const names = readdirSync(join(target, "letters"));
verdict(names.length === 2, { converged: true, names });
