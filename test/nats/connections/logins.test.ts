/** Wrong credentials and certificates end a first connection with their own name, and a running node names them and recovers. */
import { once } from "node:events";
import { rmSync } from "node:fs";
import { type AddressInfo, createConnection, createServer } from "node:net";
import { inspect } from "node:util";
import { credsAuthenticator, nkeyAuthenticator, nkeys } from "@nats-io/transport-node";
import { afterEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { startApp } from "../../../src/app.js";
import { createNode, type Logger } from "../../../src/index.js";
import type { NatsOptions } from "../../../src/nats.js";
import { examined } from "../../cli/doctor-kit.js";
import { type Authority, authority, type Certificate } from "../../support/servers/certificates.js";
import { eventually } from "../../support/eventually.js";
import { startNatsCluster } from "../../support/servers/nats-cluster.js";
import { hostedAccount } from "../../support/servers/nats-jwt.js";
import { type NatsServer, startNatsServer } from "../../support/servers/nats-server.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { IS_WHOLE, sized } from "../../support/sample.js";
import { connect, type Test } from "../storage/jet-stream-kit.js";

afterEach(() => void vi.unstubAllEnvs().restoreAllMocks());

const withPassword = (password: string): string =>
  `authorization { timeout: 60, users: [{ user: u, password: ${password} }] }`;
const RIGHT = { user: "u", pass: "right-secret" };
const WRONG = { user: "u", pass: "wrong-secret" };

/** The first line that a server sends to a client. */
async function greetingOf({ port }: NatsServer): Promise<string> {
  const socket = createConnection(port, "127.0.0.1");
  const [line] = await once(socket, "data");
  socket.destroy();
  return String(line);
}

async function connectionsOf({ monitoringUrl }: NatsServer): Promise<number> {
  const varz = (await (await fetch(`${monitoringUrl}/varz`)).json()) as { total_connections: number };
  return varz.total_connections;
}

async function runningNode(servers: NatsOptions["servers"], options: Partial<NatsOptions>, test?: Test) {
  const errors: string[] = [];
  const logged: object[] = [];
  const logger: Logger = { debug() {}, info() {}, warn() {}, error: (fields) => void logged.push(fields) };
  const transport = await connect(servers, { ...options, onError: ({ message }) => void errors.push(message) }, test);
  const node = createNode({ path: "shop", transport, logger, shutdownTimeoutMs: 100 });
  await node.start();
  return { node, errors, logged, [Symbol.asyncDispose]: () => node[Symbol.asyncDispose]() };
}

describe("at a cluster", () => {
  const hosted = hostedAccount();
  const creds = (text: string): Partial<NatsOptions> => ({ authenticator: credsAuthenticator(Buffer.from(text)) });

  const logins: readonly (readonly [string, string, Partial<NatsOptions>, string])[] = [
    ["a wrong password", withPassword(RIGHT.pass), WRONG, "Authorization Violation"],
    ["a wrong token", "authorization { token: right-secret }", { token: "wrong-secret" }, "Authorization Violation"],
    [
      "an unknown NKey",
      `authorization { users: [{ nkey: ${nkeys.createUser().getPublicKey()} }] }`,
      { authenticator: nkeyAuthenticator(nkeys.createUser().getSeed()) },
      "Authorization Violation",
    ],
    ["another operator's JWT", hosted.config, creds(hostedAccount().creds()), "Authorization Violation"],
    ["an expired JWT", hosted.config, creds(hosted.creds(1_000)), "the JWT expired at"],
  ];

  it.concurrent.for(logins)(
    "%s is rejected after one attempt at each server",
    async ([, config, options, text], test) => {
      const { expect } = test;
      await using cluster = await startNatsCluster(3, { config });
      const before = await Promise.all(cluster.servers.map(connectionsOf));
      const error: unknown = await connect(cluster.urls.slice(0, 1), options, test).catch((thrown: unknown) => thrown);
      expect(error).toMatchObject({ code: "TRANSPORT_UNAVAILABLE", message: expect.stringContaining(text) });
      expect(inspect(error, { depth: 9 })).not.toContain("secret");
      const after = await Promise.all(cluster.servers.map(connectionsOf));
      for (const [index, count] of after.entries()) expect(count - (before[index] ?? 0)).toBeLessThanOrEqual(1);
    },
  );

  it("a server that is down does not hide a wrong password, nor make anything wait", async () => {
    await using cluster = await startNatsCluster(3, { config: withPassword(RIGHT.pass) });
    await cluster.servers[2]?.kill();
    // The client shuffles the addresses.
    for (let round = 0; round < sized({ sample: 4, whole: 10 }); round++) {
      await expect(connect(cluster.urls, { ...WRONG, waitOnFirstConnect: true })).rejects.toThrow("rejects the user");
    }
    const nats = { servers: cluster.urls, ...WRONG };
    await expect(startApp({ name: "shop", storage: "jetstream", nats, logger: "silent" })).rejects.toThrow(
      "rejects the user",
    );
    const said = await examined({ NATS_URL: cluster.urls.join(), NATS_USER: "u", NATS_PASSWORD: WRONG.pass });
    expect(said.match(/^server fail .*rejects the user/gm)).toHaveLength(2);
  });

  it("one server that rejects the password is skipped, and doctor names it", async () => {
    await using cluster = await startNatsCluster(2, { config: withPassword(RIGHT.pass) });
    const [odd] = cluster.servers;
    expect.assert(odd !== undefined);
    await odd.restart({ config: odd.config.replace(RIGHT.pass, "other") });
    await cluster.whole();
    // A newer server lists a route before it announces that peer to clients.
    await eventually(async () => expect(await greetingOf(odd)).toMatch(/"connect_urls":\[[^\]]*,/));
    expect((await connect(odd.url, RIGHT)).connected).toBe(true);
    const said = await examined(
      { NATS_URL: cluster.urls.join(), NATS_USER: "u", NATS_PASSWORD: RIGHT.pass },
      "--node",
      "shop",
      "--timeout-ms",
      "2000",
    );
    expect(said).toContain(`server fail NATS at ${odd.url} rejects`);
  });
});

it.concurrent("a running node at a cluster redials at its usual pace, reports the rejection once, and recovers", async (test) => {
  const { expect } = test;
  await using cluster = await startNatsCluster(3, { config: withPassword(RIGHT.pass) });
  await using running = await runningNode(cluster.urls, RIGHT, test);
  const replace = (from: string, to: string) =>
    Promise.all(cluster.servers.map((server) => server.restart({ config: server.config.replace(from, to) })));
  const dials = async () => (await Promise.all(cluster.servers.map(connectionsOf))).reduce((sum, count) => sum + count);
  await replace(RIGHT.pass, "changed");
  await eventually(() => expect(running.node.health.why).toContain("rejects the credentials"));
  const [startMs, before] = [performance.now(), await dials()];
  await eventually(async () => expect(await dials()).toBeGreaterThanOrEqual(before + 15));
  // One of the three servers was dialled five times, with a pause of 250 ms or more.
  expect(performance.now() - startMs).toBeGreaterThan(900);
  expect(running.logged).toMatchObject([{ event: "transport.rejected", reason: "credentials" }]);
  await replace("changed", RIGHT.pass);
  await eventually(() => expect(running.node.health).toEqual({ live: true, ready: true, why: "" }));
});

it.concurrent.for([
  ["credentials file", credsAuthenticator],
  ["NKey seed", nkeyAuthenticator],
] as const)("a malformed %s is not taken for a server that is down", async ([, authenticatorOf], test) => {
  const { expect } = test;
  await using server = await startNatsServer({ config: hostedAccount().config });
  const connecting = connect(server.url, { authenticator: authenticatorOf(Buffer.from("MALFORMED")) }, test);
  await expect(connecting).rejects.toThrow("is malformed");
});

it.concurrent("an application logs a rejection once, however often it redials", async ({ expect }) => {
  await using server = await startNatsServer({ jetstream: true, config: withPassword(RIGHT.pass) });
  const warned: string[] = [];
  const logger: Logger = { debug() {}, info() {}, warn: (_, message) => void warned.push(message), error() {} };
  await using app = await startApp({
    name: "shop",
    storage: "jetstream",
    nats: { servers: server.url, ...RIGHT },
    logger,
  });
  await server.restart({ config: withPassword("changed") });
  await eventually(async () => expect(await connectionsOf(server)).toBeGreaterThan(3));
  expect(app.health.why).toContain("rejects the credentials");
  expect(warned.filter((message) => message === "Authorization Violation")).toHaveLength(1);
  await server.restart({ config: withPassword(RIGHT.pass) });
  await eventually(() => expect(app.health.ready).toBe(true));
});

it.concurrent("a node names a user that was revoked", async (test) => {
  const { expect } = test;
  const hosted = hostedAccount();
  await using server = await startNatsServer({ config: hosted.config });
  await using running = await runningNode(
    server.url,
    {
      authenticator: credsAuthenticator(Buffer.from(hosted.creds())),
    },
    test,
  );
  await server.reload(hosted.revokedConfig);
  await eventually(() => expect(running.node.health.why).toContain("rejects the credentials"));
  expect(running.logged).toContainEqual(expect.objectContaining({ event: "transport.rejected" }));
});

it.concurrent("a node names a JWT that has expired during an outage", async (test) => {
  const { expect } = test;
  const hosted = hostedAccount();
  await using server = await startNatsServer({ config: hosted.config });
  let creds = hosted.creds();
  await using running = await runningNode(
    server.url,
    { authenticator: credsAuthenticator(() => Buffer.from(creds)) },
    test,
  );
  creds = hosted.creds(1_000);
  await server.restart();
  await eventually(() => expect(running.node.health.why).toContain("the JWT expired at 1970"));
});

function withTls({ certFile, keyFile }: Certificate, clients: Authority): string {
  return `tls { cert_file: "${certFile}", key_file: "${keyFile}", ca_file: "${clients.caFile}", verify: true, timeout: 60 }`;
}

/** The sample has a reconnect for one fault that the client finds, and one that the server finds. */
const AT_RECONNECT = new Set(["an expired certificate", "a rejected client certificate"]);

describe.each<[string, (own: Authority, other: Authority) => string, RegExp]>([
  ["an untrusted certificate", (own, other) => withTls(other.issue(), own), /unable to verify|signature failure/],
  ["an expired certificate", (own) => withTls(own.issue(undefined, -1), own), /certificate has expired/],
  ["a certificate for another name", (own) => withTls(own.issue("DNS:other.test"), own), /altnames/],
  ["a rejected client certificate", (own, other) => withTls(own.issue(), other), /wants a client certificate/],
  ["a server without TLS", () => "", /'tls'/],
])("%s", (fault, faultyConfig, text) => {
  it("ends the first connection without waiting for the timeout", async () => {
    const own = await authority();
    await using server = await startNatsServer({ config: faultyConfig(own, await authority()) });
    const tls = { caFile: own.caFile, ...own.issue() };
    const options = { tls, waitOnFirstConnect: true, connectTimeoutMs: 10 * PATIENCE_MS, onError() {} };
    const expected = new RegExp(`^TLS with NATS.*(?:${text.source})`);
    await Promise.all(
      Array.from({ length: sized({ sample: 3, whole: 10 }) }, () =>
        expect(connect(server.url, options)).rejects.toThrow(expected),
      ),
    );
  });

  it.runIf(IS_WHOLE || AT_RECONNECT.has(fault))("is named once at a reconnect, until it is replaced", async () => {
    const own = await authority();
    const config = withTls(own.issue(), own);
    await using server = await startNatsServer({ config });
    await using running = await runningNode(server.url, { tls: { caFile: own.caFile, ...own.issue() } });
    await server.restart({ config: faultyConfig(own, await authority()) });
    await eventually(() => expect(running.node.health.why).toMatch(text));
    await eventually(async () => expect(await connectionsOf(server)).toBeGreaterThan(2));
    expect(running.logged).toMatchObject([{ event: "transport.rejected", reason: "tls" }]);
    expect(running.errors).toEqual([expect.stringContaining("TLS handshake")]);
    await server.restart({ config });
    await eventually(() => expect(running.node.health).toEqual({ live: true, ready: true, why: "" }));
  });
});

/** A line to the server that resets its first connection after the client's side of the TLS handshake. */
async function resettingOnce(port: number) {
  let resets = 0;
  const line = createServer((client) => {
    const server = createConnection(port, "127.0.0.1").on("error", () => {});
    let flights = 0;
    server.on("data", (bytes) => client.write(bytes));
    client.on("error", () => {}).on("close", () => server.destroy());
    client.on("data", (bytes) => {
      flights += 1;
      if (flights === 1 || resets > 0) {
        server.write(bytes);
        return;
      }
      resets += 1;
      client.resetAndDestroy();
    });
  });
  await once(line.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void line.close());
  return { url: `tls://127.0.0.1:${(line.address() as AddressInfo).port}`, resets: () => resets };
}

it.each<[string, (nats: Omit<NatsOptions, "tree">) => Promise<unknown>]>([
  ["waitOnFirstConnect", (nats) => connect(nats.servers, { ...nats, waitOnFirstConnect: true })],
  ["startApp", async (nats) => (await startApp({ name: "shop", storage: "jetstream", nats, logger: "silent" })).stop()],
])("%s tries again after a reset during the TLS handshake", async (_, start) => {
  const own = await authority();
  await using server = await startNatsServer({ jetstream: true, config: withTls(own.issue(), own) });
  const line = await resettingOnce(server.port);
  await start({ servers: line.url, tls: { caFile: own.caFile, ...own.issue() }, onError() {} });
  expect(line.resets()).toBe(1);
});

it("a cluster that rejects the client certificate ends the first connection", async () => {
  const [own, other] = [await authority(), await authority()];
  await using cluster = await startNatsCluster(3, { config: withTls(own.issue(), other) });
  const options = { tls: { caFile: own.caFile, ...own.issue() }, connectTimeoutMs: 10 * PATIENCE_MS };
  await expect(connect(cluster.urls, options)).rejects.toThrow(/^TLS with NATS.*wants a client certificate/);
});

it("a certificate file that is missing at a reconnect is named", async () => {
  const own = await authority();
  await using server = await startNatsServer({ config: withTls(own.issue(), own) });
  const client = own.issue();
  await using running = await runningNode(server.url, { tls: { caFile: own.caFile, ...client } });
  rmSync(client.certFile);
  await server.restart();
  await eventually(() => expect(running.node.health.why).toContain(client.certFile));
});
