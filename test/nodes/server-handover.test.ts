/** The `server` of `stopOnSignals`, when its node is shut down without a signal. */
import { once } from "node:events";
import { createServer, get, type IncomingMessage, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { createNode, memoryTransport, type Node, type NodeFactory, stopOnSignals } from "../../src/index.js";
import { IS_WINDOWS, SPARE_SIGNAL } from "../support/platform.js";
import { runProgramIn } from "../processes/processes.js";
import { World } from "../tree/node/kit.js";

/** Gives the node a server with one request in flight. The server's timers are fake from then on. */
async function serveRequest(node: Node, before = () => {}) {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  onTestFinished(stopOnSignals(node, { signals: [SPARE_SIGNAL], server, before }));
  const { port } = server.address() as AddressInfo;
  const answer = once(get({ host: "127.0.0.1", port, agent: false }), "response").then(
    ([message]) => (message as IncomingMessage).resume().statusCode,
    () => "cut off",
  );
  const [, response] = (await once(server, "request")) as Parameters<RequestListener>;
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const answerAfter = (delayMs: number) => {
    vi.advanceTimersByTime(delayMs);
    vi.useRealTimers();
    response.end();
    return answer;
  };
  return { server, answerAfter };
}

async function handOver(before?: () => void) {
  const world = new World();
  const older = world.node({ path: "shop.orders" });
  await world.up(world.node({ path: "shop" }), older);
  const served = await serveRequest(older, before);
  await world.up(world.node({ path: "shop.orders" }));
  expect(await world.settle(older.ended)).toBe("shutdown");
  return served;
}

test.for([
  { delayMs: 9_000, outcome: 200 },
  { delayMs: 10_000, outcome: "cut off" },
])("a request that takes $delayMs ms after a handover: $outcome", async ({ delayMs, outcome }) => {
  const { server, answerAfter } = await handOver();
  expect(server.listening).toBe(false);
  expect(await answerAfter(delayMs)).toBe(outcome);
  await expect.poll(() => process.listenerCount(SPARE_SIGNAL)).toBe(0);
});

test("a request keeps its time if the transport closes while the node is shut down", async () => {
  const world = new World();
  const transport = memoryTransport({ clock: world.clock });
  const shop = createNode({ path: "shop", transport, clock: world.clock });
  const orders = createNode({ path: "shop.orders", transport, clock: world.clock });
  orders.onStop("transport", () => transport.close());
  await world.up(shop, orders);
  const { answerAfter } = await serveRequest(orders);
  await world.settle(Promise.all([shop.shutdownTree(), orders.ended]));
  expect(await answerAfter(2_000)).toBe(200);
});

test("a supervised child's request does not hold up its supervisor", async () => {
  const world = new World();
  const children: Node[] = [];
  const start: NodeFactory = ({ path }) => (children[0] = world.node({ path }));
  const shop = world.node({ path: "shop", children: [{ id: "orders", start }] });
  await world.up(shop);
  const { answerAfter } = await serveRequest(children[0] as Node);
  await world.settle(shop.stop());
  expect(await answerAfter(1_000)).toBe("cut off");
});

test("the signal that follows a handover calls before, and cuts off no request", async () => {
  const before = vi.fn<() => void>();
  const { answerAfter } = await handOver(before);
  expect(process.emit(SPARE_SIGNAL)).toBe(true);
  await expect.poll(() => before).toHaveBeenCalledOnce();
  expect(await answerAfter(5_000)).toBe(200);
});

test.concurrent.for([
  { timer: "cleared by before", exit: [0, null] },
  { timer: "never cleared", exit: [null, "SIGTERM"] },
  { timer: "cleared late by a listener", exit: [0, null] },
  { timer: "cleared late by another node", exit: [0, null] },
])("after a handover and a signal, a process ends whose timer is $timer", async ({ timer, exit }, context) => {
  const { expect, skip } = context;
  skip(IS_WINDOWS, "needs POSIX: signals");
  const { child, output } = runProgramIn(context, "handed-over.mjs", timer);
  expect([await once(child, "close"), output()]).toEqual([exit, "answered\n"]);
});
