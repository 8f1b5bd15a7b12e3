// The demo's first act: a supervisor with three child processes, one of which is killed three times.
import { setTimeout as sleep } from "node:timers/promises";
import { childProcess, createNode, memoryTransport } from "fractal-tree";

const CHILDREN = ["orders", "stock", "mail"];
/** By default, a fourth restart within 30 seconds would make the supervisor fail. */
const KILLS = 3;
/** Gives the viewer time to read. */
const PAUSE_MS = 1_000;

/** Plays the act, and resolves when all its processes have ended. Rejects if `signal` aborts. */
export async function showTree(say: (text: string) => void, signal: AbortSignal): Promise<void> {
  // The child's program is JavaScript, and starts faster without this process's TypeScript loader.
  const start = childProcess(new URL("../children/orders.mjs", import.meta.url), { execArgv: [] });
  await using shop = createNode({
    path: "shop",
    transport: memoryTransport(),
    children: CHILDREN.map((id) => ({ id, start })),
    // Five times the default minimum, so that you can watch the delays.
    supervision: { backoff: { baseMs: 500, maxMs: 5_000 } },
    initTimeoutMs: 60_000,
    // The demo describes the failures itself.
    logger: "silent",
  });
  const stopNarrating = [
    shop.on("state.changed", ({ from, state }) => say(`shop: ${from} -> ${state}`)),
    shop.on("supervision.decided", ({ id, decision, attempt, delayMs }) => {
      if (decision === "restarting") say(`shop restarts ${id} after a backoff of ${delayMs} ms (restart ${attempt}).`);
    }),
  ];
  const findProcess = async (id: string): Promise<number> => {
    const pid = Number(await shop.command(id, "pid", undefined, { signal }));
    say(`Process ${pid} runs shop.${id}.`);
    return pid;
  };

  try {
    await shop.start();
    await shop.until("SYNCHRONIZED", { signal });
    let pid = await findProcess("orders");
    for (const id of CHILDREN.slice(1)) await findProcess(id);

    for (let kill = 0; kill < KILLS; kill++) {
      await sleep(PAUSE_MS, undefined, { signal });
      console.log();
      say(`kill -9 ${pid}`);
      process.kill(pid, "SIGKILL");
      await shop.until("DEGRADED", { signal });
      say(`Meanwhile shop.stock still answers: ${String(await shop.command("stock", "reserve", "A1", { signal }))}.`);
      await shop.until("SYNCHRONIZED", { signal });
      pid = await findProcess("orders");
    }
    console.log("\nThe tree recovered each time, and restarted only that child. The code is in examples/demo/tree.ts.");
    await sleep(PAUSE_MS, undefined, { signal });
  } finally {
    for (const stop of stopNarrating) stop();
  }
}
