// A supervised child process runs a helper program that listens on a port. After the child crashes, the old helper is gone and the restarted child works.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { childProcess, createNode, memoryTransport } from "fractal-tree";
import { freePort, scratchFolder, sleep, verdict } from "./kit.js";

const [folder, port] = [scratchFolder(), await freePort()];
const helper = `require("net").createServer().listen(${port}, "127.0.0.1", () => console.log("up")).on("error", (e) => { console.log(e.code); process.exit(1); });
  setTimeout(() => process.exit(), 80_000);`;
writeFileSync(
  join(folder, "child.mjs"),
  `
  import { spawn } from "node:child_process";
  import { once } from "node:events";
  import { createNode, runChild } from ${JSON.stringify(import.meta.resolve("fractal-tree"))};
  await runChild(({ path, transport }) => {
    let helper;
    const node = createNode({ path, transport, commands: { helper: () => helper.pid, crash: () => process.kill(process.pid, "SIGKILL") } });
    node.onStart("helper", async () => {
      helper = spawn(process.execPath, ["-e", ${JSON.stringify(helper)}], { stdio: ["ignore", "pipe", "ignore"] });
      const said = String(await once(helper.stdout, "data")).trim();
      if (said !== "up") throw new Error(said);
      node.onStop("helper", () => void helper.kill());
    });
    return node;
  });`,
);
const children = [{ id: "pdf", start: childProcess(join(folder, "child.mjs"), { execArgv: [] }) }];
const shop = createNode({ path: "shop", transport: memoryTransport(), children });
await shop.start();
await shop.until("SYNCHRONIZED", { timeoutMs: 30_000 });
const old = await shop.command<number>("pdf", "helper");
await shop.tryCommand("pdf", "crash");
const { status } = await shop.tryCommand("pdf", "helper", null, { idempotent: true, timeoutMs: 20_000 });
await shop.stop();
await sleep(500);
let isLeft = false;
try {
  isLeft = !/\) Z /.test(readFileSync(`/proc/${old}/stat`, "utf8"));
  if (isLeft) process.kill(old, "SIGKILL");
} catch {}
verdict(status === "completed" && !isLeft, { status, isLeft });
