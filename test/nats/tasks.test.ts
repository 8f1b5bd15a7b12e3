/** The board over a real NATS server, its state in a JetStream log: it survives its root, and whoever works. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { createNode, type Node, type Transport } from "../../src/index.js";
import { connectNats, jetStreamLog } from "../../src/nats.js";
import { hosting, tasks } from "../../src/services.js";
import { PATIENTLY } from "../support/patience.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { ignoreStalls } from "../support/stall-free-clock.js";

ignoreStalls();

let server: NatsServer;
beforeAll(async () => {
  server = await startNatsServer({ jetstream: true });
});
afterAll(() => server.stop());

interface Part {
  readonly node: Node;
  readonly transport: Transport;
}

/** With a connection of its own, as a process has. */
async function part(path: string): Promise<Part> {
  const transport = await connectNats({ servers: server.url, tree: "t" });
  const isRoot = !path.includes(".");
  const options = isRoot ? hosting(jetStreamLog(transport, { silenceMs: 600 }), { leaseMs: 3_000 }) : {};
  const node = createNode({ path, transport, ...options });
  await node.start();
  return { node, transport };
}

async function end(...parts: readonly Part[]): Promise<void> {
  for (const { node, transport } of parts) {
    await node.stop();
    await transport.close();
  }
}

test("each of many tasks is done once, though a worker and the root are lost meanwhile", async () => {
  const first = await part("shop");
  const boss = await part("shop.boss");
  const workers = await Promise.all(["a", "b", "c"].map((id) => part(`shop.${id}`)));
  const runs = new Map<number, string[]>();
  for (const { node } of workers) {
    const square = async ({ input, signal }: { readonly input: unknown; readonly signal: AbortSignal }) => {
      const number = input as number;
      runs.set(number, [...(runs.get(number) ?? []), node.path]);
      await new Promise((resolve) => setTimeout(resolve, 10));
      signal.throwIfAborted();
      return number ** 2;
    };
    await tasks(node).work({ square }, { slots: 2 });
  }
  const created = await Promise.all(
    Array.from({ length: 200 }, (_, input) => tasks(boss.node).create<number>({ type: "square", input })),
  );
  await expect.poll(() => runs.size, PATIENTLY).toBeGreaterThan(30);
  await workers[0]?.transport.close();
  await expect.poll(() => runs.size, PATIENTLY).toBeGreaterThan(60);
  await first.transport.close();
  const second = await part("shop");
  const results = await Promise.all(created.map(({ result }) => result));
  expect(results).toEqual(Array.from({ length: 200 }, (_, input) => input ** 2));
  const tried = await Promise.all(created.map(({ id }) => tasks(boss.node).explain(id)));
  expect(tried.filter(({ attempts }) => attempts > 0)).toEqual([]);
  await end(...workers.slice(1), boss, second);
});
