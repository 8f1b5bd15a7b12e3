// Logs more than a pipe holds, says so on descriptor 3, and ends. Its argument has the place, the log and the ending.
import { writeSync } from "node:fs";
import { childProcess, createNode, memoryTransport, runChild, workerThread } from "fractal-tree";

const { place, logger, ending, count, isChild } = JSON.parse(process.argv[2]);
const padding = "x".repeat(15_000);

function end() {
  writeSync(3, "ending");
  if (ending === "exit") process.exit(7);
  setImmediate(() => {
    throw new Error("the end");
  });
  return new Promise(() => {});
}

/** A handler's failure is a line of pino, and a listener's failure a warning of the default log. */
function createShop(options) {
  const pay = (card) => {
    if (logger !== undefined) throw new Error(`card ${card} is declined ${padding}`);
    const node = createNode({ path: "card", transport: memoryTransport() });
    node.on("state.changed", ({ state }) => {
      if (state === "CONNECTING") throw new Error(`card ${card} is declined ${padding}`);
    });
    return node.start().then(() => node.stop());
  };
  return createNode({ ...options, commands: { pay, end, ping: () => {} } });
}

if (isChild) await runChild(({ path, transport }) => createShop({ path, transport }));
else {
  const url = new URL(import.meta.url);
  const argv = [JSON.stringify({ logger, ending, isChild: true })];
  const starters = {
    thread: () => workerThread(url, { argv }),
    process: () => childProcess(url, { argv, stdio: ["ignore", "inherit", "inherit", 3] }),
  };
  const children = place === "main" ? [] : [{ id: "till", restart: "temporary", start: starters[place]() }];
  const shop = createShop({ path: "shop", transport: memoryTransport(), logger, children });
  await shop.start();
  await shop.until("SYNCHRONIZED");
  const target = place === "main" ? "shop" : "shop.till";
  for (let card = 0; card < count; card++) await shop.call(target, "pay", card).catch(() => {});
  // Node prints a warning on the next tick, which may come after the reply.
  await shop.call(target, "ping");
  if (place === "process") await shop.call(target, "end").catch(() => shop.stop());
  else void end();
}
