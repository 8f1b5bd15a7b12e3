/** Watching ends over a real server: a tree of connections, a watcher with one of its own. */
import { test, type TestContext } from "vitest";
import { createNode, type Node, type NodeEnd, type Transport, watchNode } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { settled } from "../tree/transport/conformance.js";

const TREE = "watched";

/** A server with shop, shop.a and shop.a.b, each with a connection of its own, all SYNCHRONIZED. */
async function startTree({ onTestFinished }: TestContext) {
  const server = await startNatsServer();
  const transports: Transport[] = [];
  const nodes: Node[] = [];
  onTestFinished(async () => {
    await Promise.all(nodes.map((each) => each.stop({ timeoutMs: 100 })));
    await Promise.all(transports.map((transport) => transport.close()));
    await server.stop();
  });
  const connection = async (): Promise<Transport> => {
    const transport = await connectNats({ servers: server.url, tree: TREE });
    transports.push(transport);
    return transport;
  };
  const node = (path: string): Node => {
    const found = nodes.find((each) => each.path === path);
    if (found === undefined) throw new Error(`no node at ${path}`);
    return found;
  };
  for (const [path, child] of [["shop", "a"], ["shop.a", "b"], ["shop.a.b"]] as const) {
    const children = child === undefined ? [] : [{ id: child }];
    const started = createNode({ path, transport: await connection(), children });
    await started.start();
    nodes.push(started);
  }
  await Promise.all(nodes.map((each) => each.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS })));
  return { server, transports, nodes, node, connection };
}

test.concurrent("a subtree that is shut down ends from below", async (context) => {
  const { expect } = context;
  const { node, connection } = await startTree(context);
  const transport = await connection();
  using watching = watchNode({ transport, path: "shop", subtree: true });
  // The server must know the watcher's subscription before the first end is published on another connection.
  await settled({ publisher: transport, subscriber: transport });
  const ends: NodeEnd[] = [];
  const all = (async () => {
    for await (const end of watching) if (ends.push(end) === 3) return;
  })();
  await node("shop").shutdownTree({ reason: "night" });
  await all;
  expect(ends.map(({ path, kind }) => [path, kind])).toEqual([
    ["shop.a.b", "shutdown"],
    ["shop.a", "shutdown"],
    ["shop", "shutdown"],
  ]);
  expect(ends.at(-1)).toEqual({ path: "shop", epoch: node("shop").epoch, kind: "shutdown", reason: "night" });
});

test.concurrent("one that ends by itself is known by its reason, one that was never there by its silence", async (context) => {
  const { expect } = context;
  const { node, connection } = await startTree(context);
  const transport = await connection();
  const leaf = watchNode({ transport, path: "shop.a.b" });
  const nobody = watchNode({ transport, path: "shop.x", silenceMs: 3_000 });
  await expect(nobody.ended).resolves.toMatchObject({ kind: "failed", reason: "noproc" });
  await node("shop.a.b").stop({ reason: "redeploy" });
  await expect(leaf.ended).resolves.toMatchObject({ path: "shop.a.b", kind: "normal", reason: "redeploy" });
});

test.concurrent("an outage of the server ends nobody, and what ends after it is told", async (context) => {
  const { expect } = context;
  const { server, transports, nodes, node, connection } = await startTree(context);
  const transport = await connection();
  const watching = watchNode({ transport, path: "shop.a", silenceMs: 3_000 });
  const ends: NodeEnd[] = [];
  void watching.ended.then((end) => ends.push(end));
  await server.kill();
  await new Promise((resolve) => setTimeout(resolve, 5_000));
  await server.restart();
  await Promise.all(nodes.map((each) => each.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS })));
  // The watcher's own connection may be the last to be back; what ends before that is not told to it, but found missing.
  await expect.poll(() => transports.every(({ connected }) => connected)).toBe(true);
  await settled({ publisher: transport, subscriber: transport });
  expect(ends).toEqual([]);
  await node("shop.a").stop({ reason: "after the outage" });
  await expect(watching.ended).resolves.toMatchObject({ kind: "normal", reason: "after the outage" });
});
