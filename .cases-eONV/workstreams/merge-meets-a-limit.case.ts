// For a second the application holds as many locks as the host allows, just when a group's streams have returned: their files are merged all the same.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting, locks, workstreams } from "fractal-tree/services";
import { scratchFolder, sleep, verdict } from "./kit.js";

const node = createNode({
  path: "team",
  transport: memoryTransport(),
  ...hosting(memoryLog(), { locks: { locksMax: 8 } }),
});
await node.start();

async function rush(): Promise<void> {
  const held = await Promise.all(Array.from({ length: 8 }, (_, order) => locks(node).acquire(`order/${order}`)));
  void sleep(1_500).then(() => Promise.all(held.map((lock) => lock.release())));
}

let runs = 0;
await workstreams(node).work({
  review: async ({ writeFile }) => {
    await writeFile("review.md", "hours of work");
    if (++runs === 1) await rush();
  },
});
const target = scratchFolder();
const group = await workstreams(node).open("review", { target, streams: [{ id: "review" }] });
const end = await group.converge({ timeoutMs: 45_000 }).then(() => "converged", String);
verdict(end === "converged" && existsSync(join(target, "review.md")) && runs === 1, { end, runs });
