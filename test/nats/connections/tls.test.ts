/** Which certificates `connectNats` accepts at an IP address, and connections that end just before the handshake. */
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, createConnection, createServer, type Socket } from "node:net";
import { networkInterfaces } from "node:os";
import { NodeTransport } from "@nats-io/transport-node/lib/node_transport.js";
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { identityOf } from "../../../src/tree/transport/server-identity.js";
import { authority, type Certificate } from "../../support/servers/certificates.js";
import { eventually } from "../../support/eventually.js";
import { startNatsServer } from "../../support/servers/nats-server.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { freePort } from "../../support/ports.js";
import { connect } from "../storage/jet-stream-kit.js";

afterEach(() => void vi.restoreAllMocks());

const hasIpv6 = Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === "::1"));

function withTls({ certFile, keyFile }: Certificate): string {
  return `tls { cert_file: "${certFile}", key_file: "${keyFile}", timeout: 60 }`;
}

/** Passes connections at a loopback address on to a server, and keeps their sockets. */
async function frontOf(port: number, host: string) {
  const clients: Socket[] = [];
  const front = createServer((client) => {
    clients.push(client);
    const server = createConnection(port, "127.0.0.1");
    server.on("error", () => {}).on("close", () => client.destroy());
    client.on("error", () => {}).on("close", () => server.destroy());
    client.pipe(server).pipe(client);
  });
  await once(front.listen(0, host), "listening");
  onTestFinished(() => void front.close());
  return { port: (front.address() as AddressInfo).port, clients };
}

/** A check that has another key pinned for one host, and accepts the others. */
function pinnedFor(pinnedHost: string) {
  return (host: string) => (host === pinnedHost ? new Error("not the pinned certificate") : undefined);
}

it.for<[string, string, object, boolean]>([
  ["127.0.0.1", "IP:127.0.0.1", {}, true],
  ["127.0.0.1", "DNS:localhost", {}, true],
  ["127.0.0.1", "IP:127.0.0.2", {}, false],
  ["127.0.0.1", "DNS:broker.test", { servername: "broker.test" }, true],
  ["127.0.0.1", "DNS:localhost,IP:127.0.0.1", { servername: "broker.test" }, false],
  ["127.0.0.1", "IP:127.0.0.1", { checkServerIdentity: () => new Error("not the pinned certificate") }, false],
  ["127.0.0.1", "DNS:broker.test", { checkServerIdentity: () => undefined }, true],
  ["127.0.0.1", "DNS:localhost", { checkServerIdentity: pinnedFor("localhost") }, false],
  ["::1", "IP:::1", {}, true],
  ["::1", "DNS:localhost", {}, true],
  ["::1", "IP:127.0.0.1", {}, false],
])("at %s, a certificate for %s with the options %o is accepted: %s", async ([host, names, more, isAccepted], test) => {
  test.skip(host === "::1" && !hasIpv6, "this machine has no IPv6");
  const own = await authority();
  await using server = await startNatsServer({ config: withTls(own.issue(names)) });
  const { port } = await frontOf(server.port, host);
  const url = `tls://${host === "::1" ? "[::1]" : host}:${port}`;
  const outcome = await connect(url, { tls: { caFile: own.caFile, ...more } }).then(() => "accepted", String);
  expect(outcome).toMatch(isAccepted ? "accepted" : "TLS with NATS");
});

it.each<[string, object, string, boolean]>([
  ["DNS:localhost", {}, "broker.test", false],
  ["IP:192.0.2.7", {}, "broker.test", true],
  ["DNS:broker.test", {}, "broker.test", false],
  ["DNS:broker.test", { gossiped: true }, "tls://broker.test:4222", true],
  ["DNS:localhost", { gossiped: true }, "tls://broker.test:4222", false],
  ["IP:192.0.2.1", { gossiped: true }, "192.0.2.1:4222", false],
  ["IP:2001:db8::1", { gossiped: true }, "[2001:db8::1]:4222", false],
])(
  "on another machine, a certificate for %s (%o, beside %s) is accepted: %s",
  async (names, more, listed, isAccepted) => {
    const certificate = new X509Certificate(readFileSync((await authority()).issue(names).certFile)).toLegacyObject();
    const { host = "", checkServerIdentity } = identityOf({ hostname: "192.0.2.7", port: 4222, ...more }, [listed], {});
    expect.assert(checkServerIdentity !== undefined);
    expect(checkServerIdentity(host, certificate) === undefined).toBe(isAccepted);
  },
);

it.each(["127.0.0.1", "localhost"])(
  "moves from %s to an announced server with a certificate for its address",
  async (host) => {
    const own = await authority();
    const routePort = await freePort();
    const first = `${withTls(own.issue())}\ncluster { name: c, listen: "127.0.0.1:${routePort}" }`;
    const second = `cluster { name: c, listen: "127.0.0.1:${await freePort()}", routes: ["nats://127.0.0.1:${routePort}"] }`;
    await using listed = await startNatsServer({ config: first });
    await using announced = await startNatsServer({ config: `${withTls(own.issue("IP:127.0.0.1"))}\n${second}` });
    const varz = async () => (await fetch(`${listed.monitoringUrl}/varz`)).text();
    await eventually(async () => expect(await varz()).toContain(`127.0.0.1:${announced.port}`));
    const transport = await connect(`tls://${host}:${listed.port}`, { tls: { caFile: own.caFile } });
    await listed.kill();
    await eventually(() =>
      expect(transport).toMatchObject({ connected: true, connection: { info: { port: announced.port } } }),
    );
  },
);

it.each(["resetAndDestroy", "end"] as const)(
  "tries again at once after %s while the certificates load",
  async (how) => {
    const own = await authority();
    await using server = await startNatsServer({ config: withTls(own.issue()) });
    const { port, clients } = await frontOf(server.port, "127.0.0.1");
    vi.spyOn(NodeTransport.prototype, "loadFile").mockImplementationOnce(async function (this: NodeTransport) {
      clients[0]?.[how]();
      await eventually(() => expect(this.socket.readable).toBe(false));
      return readFileSync(own.caFile);
    });
    const options = { tls: { caFile: own.caFile }, waitOnFirstConnect: true, connectTimeoutMs: 10 * PATIENCE_MS };
    const transport = await connect(`tls://127.0.0.1:${port}`, { ...options, onError() {} });
    expect([transport.connected, clients.length]).toEqual([true, 2]);
  },
);
