/** Measures a parent whose children are in other processes, over NATS, while the tree only sends heartbeats. */
import { setTimeout as sleep } from "node:timers/promises";
import { WideTree } from "../fanout/wide-tree.js";
import type { Reading } from "../harness/bench.js";

export interface IdleParentSize {
  readonly children: number;
  /** How long the heartbeat intervals get to grow to their maximum. */
  readonly calmingMs: number;
  readonly seconds: number;
}

export async function measureIdleParent({ children, calmingMs, seconds }: IdleParentSize): Promise<readonly Reading[]> {
  await using tree = await WideTree.start({ asked: "nodes", width: children }, true);
  await sleep(calmingMs);
  const [tookMs, usage] = await tree.usageDuring(() => timeSleep(seconds * 1_000));
  const shareOfCore = (name: string, micros: number): Reading => ({
    case: name,
    unit: "% of a core",
    value: (micros / 1_000 / tookMs) * 100,
  });
  return [
    shareOfCore("parent's CPU", usage.parentMicros),
    shareOfCore("children's CPU", usage.childrenMicros),
    shareOfCore("server's CPU", usage.serverMicros),
    { case: "messages a second", unit: "1/s", value: (usage.messages * 1_000) / tookMs },
  ];
}

async function timeSleep(durationMs: number): Promise<number> {
  const startedAtMs = performance.now();
  await sleep(durationMs);
  return performance.now() - startedAtMs;
}
