/**
 * Teaches: Raft. Three members elect a leader and replicate a log. The leader dies while it holds a lock, and another
 * member takes over with all data. The first one restarts, and all meet at a barrier. No server is needed.
 *
 *   npm run build && npx tsx examples/consensus.ts
 */
import { EventEmitter, once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode, elect, memoryTransport, type Node, type Transport } from "fractal-tree";
import { initRaftCluster, type RaftLog, raftLog } from "fractal-tree/raft";
import { barriers, hosting, locks, stores, writeGuarded } from "fractal-tree/services";

interface Member {
  readonly name: string;
  readonly node: Node;
  readonly log: RaftLog;
  /** Ends the member as a crash would: the others get no notice. */
  kill(): Promise<void>;
}

const NAMES = ["a", "b", "c"];
/** How long a dead member keeps its locks. */
const LEASE_MS = 4_000;

const folder = await mkdtemp(join(tmpdir(), "consensus-"));
const stockFile = join(folder, "stock.txt");
const network = memoryTransport();
const elections = new EventEmitter<{ won: [Member] }>();
// A cluster is created once, in one member's folder. Empty folders form none, because they might be lost disks.
const { cluster } = await initRaftCluster({ dir: join(folder, "a"), member: "a", members: NAMES });
const members = new Map(NAMES.map((name) => [name, startMember(name)]));

const [first] = (await once(elections, "won")) as [Member];
// Once the other members have joined, a write is acknowledged when two of the three folders have it.
for (const name of NAMES) await first.log.add(name);
for (let count = 1; count <= 25; count++) await stores(first.node).put("orders", count);
console.log(`${first.name} is elected, and stores ${await ordersAt(first)} orders`);

const oldLock = await locks(first.node).acquire("stock");
console.log(`${first.name} holds the lock with token ${oldLock.token}, and dies`);
const [[second]] = (await Promise.all([once(elections, "won"), first.kill()])) as [[Member], void];

// The lock is in the log too, so the new leader grants it only when the dead member's lease has expired.
const newLock = await locks(second.node).acquire("stock");
const orders = await ordersAt(second);
console.log(`${second.name} is elected, reads ${orders} orders, and gets the lock with token ${newLock.token}`);
await writeGuarded(stockFile, "75", newLock.token);
await writeGuarded(stockFile, "100", oldLock.token).catch((error: { readonly code: string }) =>
  console.log(`a late write with ${first.name}'s token is rejected: ${error.code}`),
);
await newLock.release();

const restarted = startMember(first.name);
members.set(first.name, restarted);
console.log(`${first.name} restarts from its folder, and reads ${await ordersAt(restarted)} orders`);

await Promise.all([...members.values()].map(meet));
await Promise.all([...members.values()].map((member) => member.kill()));
await rm(folder, { recursive: true });

/** In production, each member is a process of its own, and `transport` is its connection to NATS. */
function startMember(name: string): Member {
  const death = new AbortController();
  const transport = connectUntil(death.signal);
  const dir = join(folder, name);
  const log = raftLog({ cluster, member: name, members: NAMES, dir, transport, leaseMs: LEASE_MS });
  const node = createNode({ path: `shop.${name}`, transport, logger: "silent" });
  let root: Node | undefined;

  async function kill(): Promise<void> {
    death.abort();
    await Promise.all([root?.stop({ timeoutMs: 1 }), node.stop({ timeoutMs: 1 }), log.close()]);
  }

  /** The elected member runs the root, which serves the store, the locks and the barriers from the log. */
  async function run(): Promise<void> {
    await node.start();
    for await (const term of elect("shop", { log, id: name, signal: death.signal })) {
      root = createNode({ path: "shop", transport, logger: "silent", ...hosting(term) });
      await root.start();
      elections.emit("won", { name, node, log, kill });
      await root.ended;
    }
  }

  void run();
  return { name, node, log, kill };
}

/** Returns a connection to the network that drops every message once `signal` has aborted. */
function connectUntil(signal: AbortSignal): Transport {
  return {
    namespace: network.namespace,
    tree: network.tree,
    maxPayloadBytes: network.maxPayloadBytes,
    connected: true,
    publish(subject, payload, options) {
      if (!signal.aborted) network.publish(subject, payload, options);
    },
    subscribe: (subject, listener) =>
      network.subscribe(subject, (...message) => {
        if (!signal.aborted) listener(...message);
      }),
    onConnection: (listener) => network.onConnection(listener),
    close: () => Promise.resolve(),
  };
}

async function ordersAt({ node }: Member): Promise<number> {
  const entry = await stores(node).get("orders");
  return Number(entry?.value);
}

async function meet({ name, node }: Member): Promise<void> {
  const barrier = await barriers(node).open("done", { participants: NAMES.length });
  console.log(`${name} arrives at the barrier`);
  await barrier.arrive();
  console.log(`${name} passes the barrier`);
}
