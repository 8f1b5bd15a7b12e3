/** The root with the board: by itself, and with 100,000 tasks that wait. */
import { createNode, type Log, type Node } from "fractal-tree";
import { jetStreamLog } from "fractal-tree/nats";
import { hosting, stores, tasks } from "fractal-tree/services";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { withParts } from "../agreement/logging.js";
import { child, connected, type Run, type Setting, several } from "../agreement/setting.js";
import { heapBytes } from "../harness/heap.js";
import { FLOWING, INPUT } from "./loads.js";

async function root(setting: Setting, watched = (log: Log): Log => log): Promise<Node> {
  const transport = await connected(setting);
  // The snapshot is to be that of the tasks, not of the history of what fills the log.
  const hosted = hosting(watched(jetStreamLog(transport)), { store: { pastBytesMax: 1_048_576 } });
  const node = createNode({ path: "bench", transport, ...hosted });
  await node.start();
  return node;
}

/** Tells what its CPU allows, if one measurement of `flowing` has passed since it was last asked. */
export async function host(setting: Setting): Promise<Run> {
  await root(setting);
  let before = process.cpuUsage();
  return async () => {
    const { user, system } = process.cpuUsage(before);
    before = process.cpuUsage();
    const value = (1e6 * (setting.operations ?? FLOWING)) / (user + system);
    return [{ case: "tasks per CPU-second of the root", unit: "1/s", value }];
  };
}

export async function backlog(setting: Setting): Promise<Run> {
  const turns = monitorEventLoopDelay({ resolution: 1 });
  const otherTurns = monitorEventLoopDelay({ resolution: 1 });
  const snapshot = { isWritten: false };
  const watch = (step: string): void => {
    if (step === "first") otherTurns.disable();
    if (step === "first") turns.enable();
    else if (step === "last") snapshot.isWritten = turns.disable();
  };
  const node = await root(setting, (log) => withParts(log, watch));
  const emptyBytes = heldBytes();
  await fill(setting);
  const memory = { case: "100,000 waiting, memory", unit: "MB", value: (heldBytes() - emptyBytes) / 1e6 };
  return async () => {
    turns.disable();
    turns.reset();
    otherTurns.reset();
    otherTurns.enable();
    for (snapshot.isWritten = false; !snapshot.isWritten;) await stores(node).put("filler", new Uint8Array(32_768));
    return [
      memory,
      { case: "100,000 waiting, longest turn of a snapshot", unit: "ms", value: turns.max / 1e6 },
      { case: "100,000 waiting, longest turn before it", unit: "ms", value: otherTurns.max / 1e6 },
    ];
  };
}

function heldBytes(): number {
  return heapBytes() + process.memoryUsage().arrayBuffers;
}

async function fill(setting: Setting): Promise<void> {
  await using creator = await child("creator", await connected(setting));
  for (let rest = setting.operations ?? 100_000; rest > 0; rest -= 1_000) {
    await several(Math.min(rest, 1_000), () => tasks(creator).create({ type: "later", input: INPUT }));
  }
}
