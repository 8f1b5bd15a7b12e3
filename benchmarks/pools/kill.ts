/** Counts the calls that fail when one of two members is killed, in a pool and in a plain NATS queue group. */
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@nats-io/transport-node";
import { createNode, pool, poolAt } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { startNatsServer } from "../../test/support/nats-server.js";
import { PATIENCE_MS } from "../../test/support/patience.js";
import type { BenchOptions, Reading } from "../harness/bench.js";
import { closing, forkProgram } from "../harness/child-process.js";

const INTERVAL_MS = 20;
/** A call that takes longer counts as lost. */
const TIMEOUT_MS = 2_000;

interface Load {
  readonly servers: string;
  readonly calls: number;
}

export async function killReadings(length: BenchOptions["length"]): Promise<readonly Reading[]> {
  await using server = await startNatsServer();
  const load = { servers: server.url, calls: length === "smoke" ? 12 : 300 };
  const inGroup = await lostInQueueGroup(load);
  const inPool = await lostInPool(load);
  return [
    { case: "keyed calls lost", unit: "", value: inPool },
    { case: "calls lost by a queue group", unit: "", value: inGroup },
    { case: "lost beyond a queue group", unit: "", value: Math.max(0, inPool - inGroup) },
  ];
}

async function lostInQueueGroup(load: Load): Promise<number> {
  await using connection = closing(await connect({ servers: load.servers }));
  const call = (key: string): Promise<unknown> => connection.request("echo", key, { timeout: TIMEOUT_MS });
  return await countLost(load, { isPool: false, untilReady: () => connection.flush(), call });
}

async function lostInPool(load: Load): Promise<number> {
  await using transport = closing(await connectNats({ servers: load.servers, tree: "kill" }));
  await using shop = createNode({ path: "shop", transport, children: [pool("orders", { membersMin: 2 })] });
  await shop.start();
  return await countLost(load, {
    isPool: true,
    untilReady: () => poolAt(shop, "shop.orders").untilReady({ timeoutMs: PATIENCE_MS }),
    call: (key) => shop.call("shop.orders", "echo", key, { key, timeoutMs: TIMEOUT_MS }),
  });
}

interface Service {
  readonly isPool: boolean;
  readonly untilReady: () => Promise<unknown>;
  readonly call: (key: string) => Promise<unknown>;
}

async function countLost({ servers, calls }: Load, { isPool, untilReady, call }: Service): Promise<number> {
  const program = new URL("kill-process.ts", import.meta.url);
  await using victim = forkProgram(program, { servers, isPool });
  await using survivor = forkProgram(program, { servers, isPool });
  await Promise.all([victim.message(), survivor.message()]);
  await untilReady();
  let lost = 0;
  const answers: Promise<unknown>[] = [];
  for (let n = 0; n < calls; n++) {
    if (n === calls / 6) void victim.kill();
    answers.push(call(`customer-${n}`).catch(() => lost++));
    await sleep(INTERVAL_MS);
  }
  await Promise.all(answers);
  return lost;
}
