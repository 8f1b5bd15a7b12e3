/** Gets SIGTERM after a handover, while a request is open. The argument says what clears the timer that keeps it alive. */
import { once } from "node:events";
import { createServer } from "node:http";
import { createNode, memoryTransport, stopOnSignals } from "fractal-tree";

/** Longer than a process gets to end by itself. */
const LATE_MS = 6_500;

const mode = process.argv[2];
const timer = setInterval(() => {}, 60_000);
const clearLate = () => void setTimeout(() => clearInterval(timer), LATE_MS);
const transport = memoryTransport();
const nodeAt = (path) => createNode({ path, transport, logger: "silent" });
const [shop, older, newer] = ["shop", "shop.web", "shop.web"].map(nodeAt);
const server = createServer().listen(0, "127.0.0.1");
await once(server, "listening");

if (mode === "cleared late by a listener") process.once("SIGTERM", clearLate);
const signalled = new Promise((resolve) => stopOnSignals(older, { server, before: resolve }));
if (mode === "cleared late by another node") stopOnSignals(shop, { before: clearLate });
await shop.start();
await older.start();
await older.until("SYNCHRONIZED");
const answer = fetch(`http://127.0.0.1:${server.address().port}`);
const [, response] = await once(server, "request");
await newer.start();
await older.ended;

process.kill(process.pid, "SIGTERM");
await signalled;
if (mode === "cleared by before") clearInterval(timer);
response.end("answered");
console.log(await (await answer).text());
await newer.stop();
await shop.stop();
