// Supervises a program in another language. It needs a `server.py` that listens on the port in PORT.
import { createNode, executable, memoryTransport, stopOnSignals } from "fractal-tree";

const start = executable("python3", ["-u", "server.py"], { env: { PORT: "8001" }, ready: { port: 8001 } });
const shop = createNode({ path: "shop", transport: memoryTransport(), children: [{ id: "pdf", start }] });
stopOnSignals(shop);
await shop.start();
await shop.until("SYNCHRONIZED", { timeoutMs: 20_000 }); // the port accepts connections
