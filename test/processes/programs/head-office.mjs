/** A root whose child process `north` supervises `town`. Both processes connect to the server in the second argument. */
import { childProcess, createNode, runChild } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";

const [role, servers] = process.argv.slice(2);
const transport = await connectNats({ servers, tree: "fleet" });

if (role === "north") {
  const town = { id: "town", start: ({ path }) => createNode({ path, transport }) };
  console.log(`north ${process.pid}`);
  await runChild(({ path }) => createNode({ path, transport, children: [town] }));
} else {
  const start = childProcess(new URL(import.meta.url), { argv: ["north", servers] });
  const hq = createNode({ path: "hq", transport, children: [{ id: "north", start, startTimeoutMs: 60_000 }] });
  process.on("SIGTERM", () => void hq.stop());
  process.on("SIGUSR2", () => void hq.shutdownTree());
  await hq.start();
  await hq.ended;
}
await transport.close();
