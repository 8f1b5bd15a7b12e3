// A root that holds a lock is cut off, and its successor is stopped in order (a deploy): nobody gets that lock while the first one is still sure of it.
import { connect, createServer, type Socket } from "node:net";
import { createNode, type Node } from "fractal-tree";
import { connectNats, jetStreamLog } from "fractal-tree/nats";
import { hosting, locks } from "fractal-tree/services";
import { freePort, verdict } from "./kit.js";
import { jetStreamServer } from "./nats.js";

const { port } = await jetStreamServer();
// The first root's way to the server, which can be cut.
const [way, sockets] = [await freePort(), [] as Socket[]];
const relay = createServer((near) => {
  const far = connect(port, "127.0.0.1");
  for (const socket of [near, far]) sockets.push(socket.on("error", () => {}));
  near.pipe(far).pipe(near);
}).listen(way, "127.0.0.1");

async function root(at: number): Promise<Node> {
  const transport = await connectNats({ servers: `nats://127.0.0.1:${at}`, tree: "acme" });
  const node = createNode({ path: "shop", transport, ...hosting(jetStreamLog(transport), { leaseMs: 120_000 }) });
  await node.start();
  return node;
}

const first = await root(way);
const held = await locks(first).acquire("billing");
relay.close();
for (const socket of sockets) socket.destroy();

const second = await root(port);
const whileSecond = await locks(second).tryAcquire("billing");
await second.stop();
const third = await root(port);
const other = whileSecond ?? (await locks(third).tryAcquire("billing"));

const isSure = held.isHeld && !held.signal.aborted;
verdict(!(isSure && other?.isHeld === true), {
  firstIsSure: isSure,
  secondGotIt: whileSecond !== null,
  thirdGotIt: other !== null,
});
