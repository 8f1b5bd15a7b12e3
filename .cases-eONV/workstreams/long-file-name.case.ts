// A stream can write any file whose name the file system takes, such as one of 82 Chinese characters.
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting, workstreams } from "fractal-tree/services";
import { scratchFolder, verdict } from "./kit.js";
const node = createNode({ path: "team", transport: memoryTransport(), ...hosting(memoryLog()) });
await node.start();
const target = scratchFolder();
const name = `${"報".repeat(82)}.txt`;
writeFileSync(`${target}/${name}`, "it fits");
rmSync(`${target}/${name}`);
await workstreams(node).work({ write: (stream) => stream.writeFile(name, "data") });
const group = await workstreams(node).open("docs", {
  target,
  retriesMax: 0,
  fallback: "fail",
  streams: [{ id: "write" }],
});
const outcome = await group.converge().then(
  () => "converged",
  (error: Error) => error.message.slice(0, 80),
);
verdict(existsSync(`${target}/${name}`), outcome);
