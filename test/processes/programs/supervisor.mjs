/** Supervises the programs in its argument, a JSON array, and sends the pid of each to the test once it is ready. */
import { childProcess, createNode, executable, memoryTransport, stopOnSignals } from "fractal-tree";

function starterOf({ script, command, args, output, ...options }) {
  if (script !== undefined) return childProcess(new URL(script, import.meta.url));
  return executable(command, args, { ...options, ...(output && { ready: { output: new RegExp(output) } }) });
}

const shop = createNode({ path: "shop", transport: memoryTransport(), shutdownTimeoutMs: 60_000 });
stopOnSignals(shop);
shop.on("supervision.decided", ({ id, decision }) => {
  if (decision === "ready") process.send(shop.whichChildren().find((child) => child.id === id).pid);
});
process.on("SIGUSR2", () => setInterval(() => console.log("{}"), 1).unref());
await shop.start();
for (const [place, program] of JSON.parse(process.argv[2]).entries()) {
  await shop.startChild({ id: `p${place}`, start: starterOf(program), startTimeoutMs: 60_000, shutdown: 30_000 });
}
