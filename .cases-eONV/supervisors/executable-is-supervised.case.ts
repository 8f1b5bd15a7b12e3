// A program that knows nothing of this library is a supervised child: ready once it listens, restarted after a crash, and gone after a stop.
import { createNode, executable, memoryTransport } from "fractal-tree";
import { freePort, sleep, verdict } from "./kit.js";

const port = await freePort();
const program = `setTimeout(() => require("http").createServer((_, answer) => answer.end(String(process.pid))).listen(process.env.PORT, "127.0.0.1"), 500)`;
const start = executable(process.execPath, ["-e", program], { env: { PORT: String(port) }, ready: { port } });
const shop = createNode({ path: "shop", transport: memoryTransport(), children: [{ id: "pdf", start }] });
const states: string[] = [];
shop.on("state.changed", ({ state }) => void states.push(state));
const pid = (): Promise<number | null> =>
  fetch(`http://127.0.0.1:${port}`).then(
    async (answer) => Number(await answer.text()),
    () => null,
  );

await shop.start();
await shop.until("SYNCHRONIZED", { timeoutMs: 30_000 });
const first = await pid();
if (first === null) verdict(false, "ready before it listened");

process.kill(first, "SIGKILL");
await shop.until("DEGRADED", { timeoutMs: 5_000 });
await shop.until("SYNCHRONIZED", { timeoutMs: 30_000 });
const second = await pid();

await shop.stop();
await sleep(200);
const afterwards = await pid();
verdict(second !== null && second !== first && afterwards === null, { first, second, afterwards, states });
