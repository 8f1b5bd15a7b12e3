// One task ends its worker's process each time that it runs: the healthy tasks that ran beside it are completed all the same.
import { rmSync, writeFileSync } from "node:fs";
import { childProcess, createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting, tasks } from "fractal-tree/services";
import { verdict, within } from "./kit.js";
const program = new URL(`./resizer-${process.pid}.mjs`, import.meta.url);
process.on("exit", () => rmSync(program));
writeFileSync(
  program,
  `
  import { setTimeout as sleep } from "node:timers/promises";
  import { createNode, runChild } from "fractal-tree";
  import { tasks } from "fractal-tree/services";
  const resize = ({ input }) => (input === "corrupt" ? sleep(500).then(() => process.exit(1)) : sleep(2_500));
  await runChild(({ path, transport }) => {
    const node = createNode({ path, transport });
    void node.until("SYNCHRONIZED").then(() => tasks(node).work({ resize }, { slots: 4 }));
    return node;
  });`,
);
const children = [{ id: "worker", start: childProcess(program, { execArgv: [] }) }];
const supervision = { backoff: { baseMs: 10, maxMs: 50 }, childIntensity: 100, intensity: 100 };
const shop = createNode({ path: "shop", transport: memoryTransport(), children, supervision, ...hosting(memoryLog()) });
await shop.start();
const created = await Promise.all(
  ["cat", "dog", "owl", "corrupt"].map((input) => tasks(shop).create({ type: "resize", input })),
);
const ends = await within(
  55_000,
  Promise.all(created.slice(0, 3).map(({ result }) => result.then(() => "completed", String))),
);
verdict(
  ends !== "late" && ends.every((end) => end === "completed"),
  ends === "late" ? await tasks(shop).explain(created[0]!.id) : ends,
);
