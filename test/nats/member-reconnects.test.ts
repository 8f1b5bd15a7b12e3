/** A pool's member whose server is lost reconnects to another one of the cluster. The hint about it is false. */
import { expect, it, onTestFinished } from "vitest";
import { createNode, type NodeOptions, pool, poolAt } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { startNatsCluster } from "../support/servers/nats-cluster.js";
import { PATIENCE_MS } from "../support/patience.js";

/** The detector suspects nobody in these tests. */
const UNHURRIED = { failureDetector: { pauseMs: PATIENCE_MS, deadMs: 2 * PATIENCE_MS }, commandTimeoutMs: PATIENCE_MS };

it.each([false, true])("a member that reconnects loses no call, and runs none twice (direct: %s)", async (direct) => {
  const cluster = await startNatsCluster(2);
  onTestFinished(() => cluster.stop());
  const start = async (server: number, options: Omit<NodeOptions, "transport">) => {
    const transport = await connectNats({ servers: cluster.urls[server] as string, tree: "acme" });
    const node = createNode({ ...UNHURRIED, ...options, transport });
    onTestFinished(() => node.stop({ timeoutMs: 100 }).then(() => transport.close()));
    await node.start();
    return { node, transport };
  };
  const runs: number[] = [];
  const commandsOf = (id: string) => ({ who: (number: number) => (runs.push(number), id) });
  const shop = await start(0, { path: "shop", children: [pool("orders", { direct, membersMin: 2 })] });
  const web = await start(0, { path: "shop.web" });
  // It learns the address of the other server from the cluster.
  const a = await start(1, { path: "shop.orders.a", commands: commandsOf("a") });
  await start(0, { path: "shop.orders.b", commands: commandsOf("b") });
  await poolAt(web.node, "shop.orders").untilReady();

  const calls: Promise<string>[] = [];
  const call = (): Promise<string> => {
    const number = calls.length;
    const result = web.node.call<string>("shop.orders", "who", number, { key: `k${number % 20}` });
    calls.push(result);
    return result;
  };
  const servesA = async (): Promise<boolean> => (await Promise.all(Array.from({ length: 20 }, call))).includes("a");
  for (let round = 0; round < 5; round++) await expect.poll(servesA).toBe(true);

  const connections: boolean[] = [];
  a.transport.onConnection((connected) => connections.push(connected));
  const load = setInterval(() => void call().catch(() => {}), 2);
  onTestFinished(() => clearInterval(load));
  await cluster.servers[1]?.stop();
  await expect.poll(() => connections).toEqual([false, true]);
  await expect.poll(servesA).toBe(true);
  clearInterval(load);

  await Promise.all(calls);
  expect(runs.toSorted((x, y) => x - y)).toEqual(calls.map((_, number) => number));
  expect([shop.node.state, a.node.state]).toEqual(["SYNCHRONIZED", "SYNCHRONIZED"]);
});
