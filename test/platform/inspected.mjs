/** Starts a process, a thread and an executable, and stops. Its argument holds the options of the process, as JSON. */
import { childProcess, createNode, executable, memoryTransport, runChild, workerThread } from "fractal-tree";

const [options] = process.argv.slice(2);
if (options === undefined) {
  await runChild(({ path, transport }) => createNode({ path, transport }));
} else {
  const program = ["-e", "console.log('up'); setInterval(() => {}, 1000)"];
  const starters = {
    process: childProcess(import.meta.url, JSON.parse(options)),
    thread: workerThread(import.meta.url),
    executable: executable(process.execPath, program, { ready: { output: /^up/ } }),
  };
  const shop = createNode({ path: "shop", transport: memoryTransport() });
  await shop.start();
  for (const [id, start] of Object.entries(starters)) await shop.startChild({ id, start, startTimeoutMs: 60_000 });
  await shop.stop();
}
