// With requireProgress, a stream holds a file's lock and waits for a message from another, which keeps trying that lock with a timeout: the guardian ends that.
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting, workstreams } from "fractal-tree/services";
import { scratchFolder, verdict } from "./kit.js";

const node = createNode({ path: "team", transport: memoryTransport(), ...hosting(memoryLog()) });
await node.start();
const target = scratchFolder();

await workstreams(node).work({
  writer: async (stream) => {
    if (stream.attempt > 1) return;
    await using _ = await stream.lockFile("notes.md");
    await stream.send("reviewer", "have a look", { isDurable: true });
    await stream.receive();
  },
  reviewer: async (stream) => {
    if (stream.attempt > 1) return;
    await stream.receive();
    while (!stream.signal.aborted) {
      await using lock = await stream.lockFile("notes.md", { timeoutMs: 300 }).catch(() => null);
      if (lock !== null) return void (await stream.send("writer", "fine", { isDurable: true }).catch(() => {}));
    }
  },
});
const streams = [{ id: "writer" }, { id: "reviewer" }];
const options = {
  target,
  streams,
  workspace: "shared",
  requireProgress: true,
  timeoutMs: 1_500,
  graceMs: 500,
  retryDelayMs: 50,
} as const;
const group = await workstreams(node).open("notes", options);
const end = await group.converge({ timeoutMs: 25_000 }).then(
  () => "converged",
  (error) => error.name,
);
verdict(end !== "WaitTimeoutError", {
  end,
  streams: (await group.activeStreams()).map(({ id, state }) => `${id} ${state}`),
});
