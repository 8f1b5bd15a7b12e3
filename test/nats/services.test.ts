/** Services of a tree whose root several can hold, over a real NATS server with JetStream. */
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { mergers } from "../../machines/index.js";
import { createNode, elect, type Node, type Transport } from "../../src/index.js";
import { connectNats, jetStreamLog } from "../../src/nats.js";
import { hosting, locks, replicas, singleton, stores } from "../../src/services.js";
import { PATIENTLY } from "../support/patience.js";
import { StallFreeClock } from "../support/stall-free-clock.js";
import { startTcpProxy } from "../support/servers/tcp-proxy.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";

let server: NatsServer;
let probe: NatsConnection;
let clock: StallFreeClock;
beforeAll(async () => {
  server = await startNatsServer({ jetstream: true });
  probe = await connect({ servers: server.url });
  clock = new StallFreeClock(() => probe.flush());
});
afterAll(async () => {
  await clock[Symbol.asyncDispose]();
  await probe.close();
  await server.stop();
});

/** What takes part by a connection of its own, as a process does. */
interface Part {
  readonly transport: Transport;
  root: Node | null;
  readonly over: Promise<void>;
}

/** Is the root whenever it leads. */
async function candidate(id: string, signal: AbortSignal): Promise<Part> {
  const transport = await connectNats({ servers: server.url, tree: "t" });
  const part: Part = { transport, root: null, over: Promise.resolve() };
  const run = async (): Promise<void> => {
    for await (const term of elect("shop", {
      log: jetStreamLog(transport, { silenceMs: 600, clock }),
      id,
      signal,
      clock,
    })) {
      await using shop = createNode({ path: "shop", transport, clock, ...hosting(term) });
      await shop.start();
      part.root = shop;
      await shop.ended;
      part.root = null;
    }
  };
  return Object.assign(part, { over: run().catch(() => {}) });
}

test("a lock stays held, with its token, when the root is lost and another candidate takes over", async () => {
  const end = new AbortController();
  const candidates = await Promise.all(["a", "b", "c"].map((id) => candidate(id, end.signal)));
  const transport = await connectNats({ servers: server.url, tree: "t" });
  await using leaf = createNode({ path: "shop.leaf", transport, clock });
  await leaf.start();
  const held = await locks(leaf).acquire("stock/A1");
  const next = locks(leaf).acquire("stock/A1");
  const first = candidates.find(({ root }) => root !== null);
  const epoch = first?.root?.epoch ?? "";
  await first?.transport.close();
  const second = await vi.waitFor(() => {
    const found = candidates.find((each) => each !== first && each.root !== null)?.root;
    if (found === null || found === undefined) throw new Error("nobody has taken over");
    return found;
  }, PATIENTLY);
  await expect.poll(async () => (await locks(leaf).describe("stock/A1")).holders[0]?.token).toBe(held.token);
  expect(second.epoch > epoch).toBe(true);
  expect(held.isHeld).toBe(true);
  await held.release();
  const later = await next;
  expect(later.token).toBeGreaterThan(held.token);
  await later.release();
  await leaf.stop();
  end.abort();
  await Promise.all(candidates.map(({ over }) => over));
  await Promise.all([transport, ...candidates.map((each) => each.transport)].map((each) => each.close()));
});

test("the next root has the store, and a watch goes on there without a gap", async () => {
  const end = new AbortController();
  const candidates = await Promise.all(["a", "b"].map((id) => candidate(id, end.signal)));
  const transport = await connectNats({ servers: server.url, tree: "t" });
  const leaf = createNode({ path: "shop.leaf", transport, clock });
  await leaf.start();
  const store = stores(leaf);
  const { revision: after } = await store.put("count", 0);
  const seen: unknown[] = [];
  const watch = (async () => {
    for await (const { value } of store.watch("count", { after })) seen.push(value);
  })();
  const counts = Array.from({ length: 60 }, (_, place) => place + 1);
  for (const count of counts) {
    if (count === 30) await candidates.find(({ root }) => root !== null)?.transport.close();
    expect(await store.update("count", (value: number) => value + 1)).toBe(count);
  }
  await expect.poll(() => seen.length, { timeout: PATIENTLY.timeout }).toBe(counts.length);
  expect(seen).toEqual(counts);
  expect((await store.list("c")).entries).toMatchObject([{ key: "count", value: 60, version: 61, by: "shop.leaf" }]);
  await leaf.stop();
  await watch;
  end.abort();
  await Promise.all(candidates.map(({ over }) => over));
  await Promise.all([transport, ...candidates.map((each) => each.transport)].map((each) => each.close()));
});

test("a singleton whose process is lost runs elsewhere after a whole lease, not on suspicion", async () => {
  const started: { readonly id: string; readonly atMs: number }[] = [];
  const run = async (id: string) => {
    const transport = await connectNats({ servers: server.url, tree: "s" });
    const create = (): Node => {
      started.push({ id, atMs: clock.now() });
      return createNode({ path: "billing", transport, clock });
    };
    const log = jetStreamLog(transport, { silenceMs: 600, clock });
    return { id, transport, one: singleton("billing", { log, id, create, clock, leaseMs: 3_000 }) };
  };
  const processes = await Promise.all(["a", "b"].map(run));
  await expect.poll(() => started.length).toBe(1);
  const first = processes.find(({ id }) => id === started[0]?.id);
  const killedAtMs = clock.now();
  await first?.transport.close();
  await expect.poll(() => started.length).toBe(2);
  expect(started[1]?.id).not.toBe(first?.id);
  expect((started[1]?.atMs ?? 0) - killedAtMs).toBeGreaterThan(3_000);
  await Promise.all(processes.map(({ one }) => one.stop()));
  await Promise.all(processes.map(({ transport }) => transport.close()));
});

test("a replica whose connection is cut takes writes, and has merged with the others soon after", async () => {
  await using proxy = await startTcpProxy(server.port);
  const urls = [server.url, server.url, `nats://127.0.0.1:${proxy.port}`];
  const transports = await Promise.all(urls.map((servers) => connectNats({ servers, tree: "r" })));
  const members = ["shop.a", "shop.b"];
  const nodes = ["shop", ...members].map((path, place) =>
    createNode({ path, transport: transports[place] as Transport, clock }),
  );
  await Promise.all(nodes.map((node) => node.start()));
  const strategies = { "": { type: "merge_function", merge: mergers.union } } as const;
  const [a, b] = nodes.slice(1).map((node) => replicas(node).open("tags", { members, strategies }));
  await expect.poll(() => [a?.unmet, b?.unmet], PATIENTLY).toEqual([[], []]);
  proxy.pause();
  proxy.cut();
  a?.put("x", ["a"]);
  b?.put("x", ["b"]);
  expect([a?.get("x"), b?.get("x")]).toMatchObject([{ value: ["a"] }, { value: ["b"] }]);
  proxy.resume();
  const both = { kind: "value", value: ["a", "b"] };
  await expect.poll(() => [a?.get("x"), b?.get("x")], PATIENTLY).toEqual([both, both]);
  for (const node of nodes.toReversed()) await node.stop();
  await Promise.all(transports.map((transport) => transport.close()));
});
