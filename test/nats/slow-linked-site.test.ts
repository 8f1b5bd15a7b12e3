/** A linked site that reaches a real server over a line of 16 kbit/s, which its client's pings must cross too. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, memoryLog } from "fractal-tree";
import { linkTasks, startApp } from "fractal-tree/app";
import { connectNats } from "fractal-tree/nats";
import { hosting, tasks } from "fractal-tree/services";
import { test } from "vitest";
import { startNatsServer } from "../support/servers/nats-server.js";

const BYTES_PER_MS = 2;
const PACKET_BYTES = 500;
const REPORTS = 12;
const REPORT = "x".repeat(8_000);

async function startSlowProxy(port: number) {
  const counts = { connections: 0, up: 0, down: 0 };
  const forward = async (from: Socket, to: Socket, direction: "up" | "down"): Promise<void> => {
    for await (const chunk of from as AsyncIterable<Buffer>) {
      for (let offset = 0; offset < chunk.length && !to.destroyed; offset += PACKET_BYTES) {
        const packet = chunk.subarray(offset, offset + PACKET_BYTES);
        await sleep(packet.length / BYTES_PER_MS);
        counts[direction] += packet.length;
        to.write(packet);
      }
    }
  };
  const proxy = createServer((client) => {
    counts.connections += 1;
    const upstream = connect(port, "127.0.0.1");
    const close = (): void => {
      client.destroy();
      upstream.destroy();
    };
    Promise.race([forward(client, upstream, "up"), forward(upstream, client, "down")]).then(close, close);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const url = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  return { url, counts, [Symbol.dispose]: () => void proxy.close() };
}

async function connectTo(servers: string) {
  const transport = await connectNats({ servers, tree: "fleet" });
  return { transport, [Symbol.asyncDispose]: () => transport.close() };
}

/** Resolves with the line's counts once all tasks have their results. */
async function crossBacklog(type: "up" | "down", input: string, output: string) {
  await using server = await startNatsServer();
  using proxy = await startSlowProxy(server.port);
  await using near = await connectTo(server.url);
  await using far = await connectTo(proxy.url);
  await using office = createNode({ path: "hq", transport: near.transport, logger: "silent", ...hosting(memoryLog()) });
  await using site = createNode({ path: "hq.ship", transport: far.transport, autonomous: true, logger: "silent" });
  await using app = await startApp({ name: "ship", storage: "memory", logger: "silent" });
  await office.start();
  await site.start();
  await tasks(office).work({ up: () => output });
  await app.tasks.work({ down: () => output });
  const create = () =>
    type === "up"
      ? app.tasks.create({ type, input })
      : tasks(office).create({ type, input, needs: { site: site.path } });
  const created = await Promise.all(Array.from({ length: REPORTS }, create));
  linkTasks(app, site, { up: ["up"], down: ["down"] });
  await Promise.all(created.map(({ result }) => result));
  return { ...proxy.counts };
}

test.concurrent.for([
  { values: "inputs", type: "up", input: REPORT, output: "" },
  { values: "results", type: "down", input: "", output: REPORT },
] as const)(
  "a backlog of $values goes up over one connection",
  { timeout: 300_000 },
  async ({ type, input, output }, { expect }) => {
    const { connections, up } = await crossBacklog(type, input, output);
    expect(connections).toBe(1);
    expect(up / (REPORTS * REPORT.length)).toBeLessThan(2.5);
  },
);
