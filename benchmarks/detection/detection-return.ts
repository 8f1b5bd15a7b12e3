/** How soon a parent uses its only child again, after it has failed without that child and its backoff is at its maximum. */
import { createNode } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { setTimeout as sleep } from "node:timers/promises";
import { PATIENCE_MS } from "../../test/support/patience.js";
import type { Reading } from "../harness/bench.js";
import { closing } from "../harness/child-process.js";

const RETURN = "only child's return to the first answer";

export async function measureReturn(servers: string): Promise<readonly Reading[]> {
  await using transport = closing(await connectNats({ servers, tree: "bench" }));
  await using parent = createNode({
    path: "lone",
    transport,
    children: [{ id: "worker" }],
    initTimeoutMs: 50,
    backoff: { baseMs: 30_000, maxMs: 30_000 },
  });
  await parent.start();
  await parent.until("DISCONNECTED", { timeoutMs: PATIENCE_MS });
  await using worker = createNode({ path: "lone.worker", transport, commands: { ping: () => "pong" } });
  const returnedAtMs = performance.now();
  await worker.start();
  while ((await parent.tryCommand("worker", "ping")).status !== "completed") await sleep(5);
  return [{ case: RETURN, unit: "ms", value: performance.now() - returnedAtMs }];
}
