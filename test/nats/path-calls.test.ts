/** Calls across the tree over a real server, each node with a connection of its own. */
import { afterAll, beforeAll, expect, it } from "vitest";
import { createNode, type HandlerContext, type Node, type NodeOptions } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { ignoreStalls } from "../support/stall-free-clock.js";

ignoreStalls();

let server: NatsServer;
const nodes: Node[] = [];
const closes: (() => Promise<void>)[] = [];

async function join(path: string, options: Partial<NodeOptions> = {}): Promise<Node> {
  const transport = await connectNats({ servers: server.url, tree: "calls" });
  closes.push(() => transport.close());
  const node = createNode({ path, transport, ...options });
  nodes.unshift(node);
  await node.start();
  return node;
}

const tell = (input: unknown, { caller }: HandlerContext) => ({ input, caller });

/** Ends when its signal aborts, and says so. */
const hang =
  (told: string[]) =>
  (_: unknown, { signal, path }: HandlerContext): Promise<never> =>
    new Promise((_resolve, reject) => {
      signal.addEventListener("abort", () => {
        told.push(path);
        reject(signal.reason as Error);
      });
    });

const stopped: string[] = [];
let eu: Node;
let prices: Node;

beforeAll(async () => {
  server = await startNatsServer();
  const shop = await join("shop", { children: [{ id: "orders" }, { id: "prices" }] });
  await join("shop.orders", { children: [{ id: "eu" }] });
  const pass = (_: unknown, { call }: HandlerContext) => call("shop.orders.eu", "hang");
  prices = await join("shop.prices", { commands: { tell, pass } });
  eu = await join("shop.orders.eu", { commands: { tell, hang: hang(stopped) } });
  await shop.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
});

afterAll(async () => {
  for (const node of nodes) await node.stop({ timeoutMs: 1_000 });
  for (const close of closes) await close();
  await server.stop();
});

it("reach a node of another branch, which knows who calls", async () => {
  expect(await eu.call("shop.prices", "tell", "A1")).toEqual({ input: "A1", caller: "shop.orders.eu" });
  expect(await prices.call("shop.orders.eu", "tell", "A2")).toEqual({ input: "A2", caller: "shop.prices" });
});

it("many at once are all answered", async () => {
  const inputs = Array.from({ length: 2_000 }, (_, i) => i);
  const answers = await Promise.all(inputs.map((i) => eu.call<{ input: number }>("shop.prices", "tell", i)));
  expect(answers.map(({ input }) => input)).toEqual(inputs);
});

it("that a handler makes end with its caller's deadline, three processes away", async () => {
  // The last handler must begin before the deadline, also on a machine that stalls.
  await expect(eu.call("shop.prices", "pass", null, { timeoutMs: 5_000 })).rejects.toMatchObject({
    code: "DEADLINE_EXCEEDED",
  });
  await expect.poll(() => stopped).toEqual(["shop.orders.eu"]);
});
