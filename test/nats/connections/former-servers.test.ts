/** Where a transport goes when its server no longer announces the others, or never did. */
import { connect } from "@nats-io/transport-node";
import { expect, it, onTestFinished } from "vitest";
import { propertyOf } from "../../../src/base/mishaps.js";
import { connectNats } from "../../../src/tree/transport/connect-nats.js";
import { FormerServers } from "../../../src/tree/transport/former-servers.js";
import type { NatsTransport } from "../../../src/tree/transport/nats.js";
import { dialledServers } from "../../../src/tree/transport/nats-client.js";
import { startNatsCluster } from "../../support/servers/nats-cluster.js";
import { startNatsServer } from "../../support/servers/nats-server.js";

async function open(servers: string | undefined): Promise<NatsTransport> {
  const transport = await connectNats({ servers: String(servers), tree: "shop", onError: () => {} });
  onTestFinished(() => transport.close());
  return transport as NatsTransport;
}

function infoOf({ connection }: NatsTransport, name: string): unknown {
  return propertyOf(connection.info, name);
}

it("moves to a former server when its own one dies after a split", async () => {
  await using cluster = await startNatsCluster(2);
  const transport = await open(cluster.urls[1]);
  await expect.poll(() => dialledServers(transport.connection)).toHaveLength(2);
  cluster.isolate(1, "broken");
  await expect.poll(() => dialledServers(transport.connection)).toHaveLength(1);

  await cluster.servers[1]?.kill();
  await expect.poll(() => infoOf(transport, "server_name")).toBe("n0");
});

it("dials its only address again to leave a server of a cluster, and stays on a single server", async () => {
  await using member = await startNatsServer({
    config: 'cluster { name: c, listen: "127.0.0.1:-1", no_advertise: true }',
  });
  await using single = await startNatsServer();
  const [leaving, staying] = [await open(member.url), await open(single.url)];
  const [leftId, keptId] = [infoOf(leaving, "client_id"), infoOf(staying, "client_id")];

  staying.leaveServer();
  leaving.leaveServer();
  await expect.poll(() => infoOf(leaving, "client_id")).toBeGreaterThan(Number(leftId));
  await staying.connection.flush();
  expect(infoOf(staying, "client_id")).toBe(keptId);
});

it("remembers only the last eight servers, each once", async () => {
  await using server = await startNatsServer();
  const connection = await connect({ servers: server.url, reconnect: false });
  onTestFinished(() => connection.close());
  const pool = propertyOf(propertyOf(connection, "protocol"), "servers") as { update(info: object): void };
  const former = new FormerServers(connection);
  // Nothing dials these ports.
  for (const port of [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 5, 11]) {
    pool.update({ connect_urls: [`127.0.0.1:${port}`] });
    former.update();
  }

  former.dialFirst();
  former.dialLast();
  expect(dialledServers(connection).map(({ port }) => port)).toEqual([3, 4, 6, 7, 8, 9, 10, 5, server.port, 11]);
});
