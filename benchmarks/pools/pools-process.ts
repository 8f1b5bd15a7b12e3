/** A process of the benchmark `pools`: the root that calls, all nodes that answer, or both in memory. */
import { setTimeout as after } from "node:timers/promises";
import { createNode, memoryTransport, type Node, pool, poolAt } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import type { Reading } from "../harness/bench.js";
import { answerParent, programInput, reportToParent } from "../harness/child-process.js";
import { drive, type Load } from "../commands/commands-load.js";
import { PAYLOAD } from "../harness/payload.js";
import { quantile } from "../harness/rows.js";

export interface Question {
  /** Called in turn. */
  readonly targets: readonly string[];
  /** `who` and `slow` measure how calls are shared. */
  readonly name: "echo" | "who" | "slow";
  readonly load: Load;
  readonly operations: number | null;
}

const MEMBERS = 8;
const SLOW_MS = 50;

const { servers, calls } = programInput() as { readonly servers: string | null; readonly calls: boolean };
const transport = servers === null ? memoryTransport() : await connectNats({ servers, tree: "pools" });

async function answer(): Promise<void> {
  for (let n = 0; n < MEMBERS; n++) {
    const commands = { echo: (input: unknown) => input, who: () => n, slow: () => (n === 0 ? after(SLOW_MS, n) : n) };
    for (const path of [`shop.c${n}`, `shop.orders.m${n}`]) await createNode({ path, transport, commands }).start();
  }
}

function cost(shop: Node, { targets, load, operations }: Question): Promise<readonly Reading[]> {
  let turn = 0;
  return drive(() => shop.command(targets[turn++ % targets.length] as string, "echo", PAYLOAD), load, operations);
}

async function shares(shop: Node, { name, load, operations }: Question): Promise<readonly Reading[]> {
  const durationsMs = Array.from({ length: MEMBERS }, (): number[] => []);
  const call = async (): Promise<void> => {
    const calledAtMs = performance.now();
    durationsMs[await shop.command<number>("orders", name, PAYLOAD)]?.push(performance.now() - calledAtMs);
  };
  await drive(call, load, operations);
  const others = durationsMs.slice(1).flat();
  const counts = durationsMs.map(({ length }) => length);
  const first = counts[0] ?? 0;
  const spread = {
    case: "busiest member above idlest",
    unit: "%",
    value: 100 * (Math.max(...counts) / Math.min(...counts) - 1),
  };
  return [
    { case: "calls of the other seven, p50", unit: "µs", value: 1_000 * quantile(others, 0.5) },
    { case: "calls of the other seven, p99", unit: "µs", value: 1_000 * quantile(others, 0.99) },
    { case: "share of the first member", unit: "%", value: (100 * first) / (first + others.length) },
    ...(name === "who" ? [spread] : []),
  ];
}

if (!calls || servers === null) await answer();
if (calls) {
  const children = Array.from({ length: MEMBERS }, (_, n) => ({ id: `c${n}` }));
  const shop = createNode({
    path: "shop",
    transport,
    children: [...children, pool("orders", { membersMin: MEMBERS })],
  });
  await shop.start();
  await shop.until("SYNCHRONIZED");
  await poolAt(shop, "shop.orders").untilReady();
  answerParent((question) => ((question as Question).name === "echo" ? cost : shares)(shop, question as Question));
}
reportToParent({ ready: true });
