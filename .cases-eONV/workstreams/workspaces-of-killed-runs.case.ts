// A script with its log in memory is killed twice, then runs to its end: no copies of the target are left in it.
import { spawnSync } from "node:child_process";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting, workstreams } from "fractal-tree/services";
import { scratchFolder, sleep, verdict } from "./kit.js";

const target = scratchFolder();
writeFileSync(join(target, "large.bin"), Buffer.alloc(1_000_000));
const script = fileURLToPath(new URL("./killed-review.mjs", import.meta.url));
for (let run = 0; run < 2; run++) spawnSync(process.execPath, [script, target], { stdio: "ignore" });

const node = createNode({ path: "team", transport: memoryTransport(), ...hosting(memoryLog()) });
await node.start();
await workstreams(node).work({ review: async () => "fine" });
const group = await workstreams(node).open("review", { target, streams: [{ id: "review" }] });
await group.converge({ timeoutMs: 20_000 });
await group.remove();

function copies(): number {
  try {
    return readdirSync(target, { recursive: true, encoding: "utf8" }).filter((path) => path.endsWith("/large.bin"))
      .length;
  } catch {
    return NaN; // something is being removed
  }
}
for (let tries = 0; tries < 50 && copies() !== 0; tries++) await sleep(200);
verdict(copies() === 0, { copiesLeft: copies() });
