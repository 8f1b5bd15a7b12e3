/** Gets SIGTERM during a top-level wait, beside a node that stops later and a timer that nothing clears. */
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, memoryTransport, stopOnSignals } from "fractal-tree";

const variant = process.argv[2];
const orders = createNode({ path: "shop.orders", transport: memoryTransport() });
const slow = createNode({ path: "slow", transport: memoryTransport() });
slow.onStop("report", () => console.log("stopped"));
stopOnSignals(orders);
stopOnSignals(slow, { before: () => sleep(1_500) });
await Promise.all([orders.start(), slow.start()]);
setInterval(() => {}, 1_000);

if (variant === "own listener") process.on("uncaughtException", () => process.exit(7));
if (variant === "own exit code") process.exitCode = 3;
if (variant === "no signal") void orders.stop();
else process.kill(process.pid, "SIGTERM");

const wait = orders.until("SYNCHRONIZED");
if (variant === "other error") await wait.catch(() => Promise.reject(new Error("a bug")));
if (variant !== "not awaited") await wait;
