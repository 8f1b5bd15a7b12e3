/** Errors that a NATS server sends to a connection reach warnings, listeners and `rejection` under their own name. */
import { inspect } from "node:util";
import { credsAuthenticator } from "@nats-io/transport-node";
import { describe, expect, it, onTestFinished } from "vitest";
import { createClient, createNode } from "../../../src/index.js";
import { connectNats, jetStreamLog, natsTransport } from "../../../src/nats.js";
import { eventually } from "../../support/eventually.js";
import { hostedAccount } from "../../support/servers/nats-jwt.js";
import { startNatsServer } from "../../support/servers/nats-server.js";
import { IS_WHOLE } from "../../support/sample.js";
import { openDefault, openUser2, openUser3 } from "../clients.js";
import { connect, warnings } from "../storage/jet-stream-kit.js";

const withPassword = (password: string): string =>
  `authorization { timeout: 60, users: [{ user: u, password: ${JSON.stringify(password)} }] }`;

describe.each([
  ["connectNats", openDefault],
  ["client 3", openUser3],
  ["client 2", openUser2],
])("over %s", (_, open) => {
  async function exceedLimit() {
    const warned = warnings();
    const server = await startNatsServer({ config: "max_subscriptions: 3" });
    onTestFinished(() => server.stop());
    const { transport, close } = await open(server.url, "limited", { tree: "t" });
    onTestFinished(close);
    const fitting = ["a", "b", "c"].map((subject) => transport.subscribe(subject, () => {}));
    const got: string[] = [];
    transport.subscribe("d", (_payload, subject) => void got.push(subject));
    await eventually(() => expect(transport.rejection?.reason).toBe("subscriptionLimit"));
    return { transport, fitting, got, warned };
  }

  it("a subscription limit is reported", async () => {
    const { warned } = await exceedLimit();
    expect(warned()).toContain("max_subscriptions");
  });

  it.runIf(IS_WHOLE || open === openDefault)("a subscription beyond the limit works once there is room", async () => {
    const { transport, fitting, got } = await exceedLimit();
    for (const subscription of fitting) subscription.unsubscribe();
    await eventually(() => expect(transport.rejection).toBeNull());
    transport.publish("d", new Uint8Array(1));
    await eventually(() => expect(got).toEqual(["d"]));
  });
});

it("a password that is no longer valid is reported once, until it is valid again", async () => {
  const warned = warnings();
  await using server = await startNatsServer({ config: withPassword("first-secret") });
  const transport = await connect(`nats://u:first-secret@127.0.0.1:${server.port}`);
  const reasons: string[] = [];
  transport.onRejection?.(({ reason }) => void reasons.push(reason));
  await server.reload(withPassword("second-secret"));
  await eventually(() => expect([transport.connected, transport.rejection?.reason]).toEqual([false, "credentials"]));
  await server.reload(withPassword("first-secret"));
  await eventually(() => expect([transport.connected, transport.rejection]).toEqual([true, null]));
  expect(reasons).toEqual(["credentials"]);
  expect(warned()).toContain("rejects the credentials");
  expect(warned()).not.toContain("secret");
});

it("a node's log and health, and a client's wait, name credentials that are rejected", async () => {
  warnings();
  await using server = await startNatsServer({ config: withPassword("first") });
  const transport = await connect(server.url, { user: "u", pass: "first" });
  const logged: object[] = [];
  const logger = { debug() {}, info() {}, warn() {}, error: (fields: object) => void logged.push(fields) };
  await using root = createNode({ path: "shop", transport, logger, shutdownTimeoutMs: 100 });
  await root.start();
  await server.reload(withPassword("second"));
  await eventually(() =>
    expect(root.health).toMatchObject({ ready: false, why: expect.stringMatching(/credentials/) }),
  );
  expect(logged).toContainEqual(expect.objectContaining({ event: "transport.rejected", reason: "credentials" }));
  await using client = createClient({ root: "shop", name: "cli", transport, shutdownTimeoutMs: 100 });
  await expect(client.ready({ timeoutMs: 50 })).rejects.toThrow("rejects the credentials");
  await expect(client.call("shop", "ping", null, { timeoutMs: 50 })).rejects.toThrow("rejects the credentials");
});

it("a node that misses subscriptions is not ready, and says why", async () => {
  warnings();
  await using server = await startNatsServer({ config: "max_subscriptions: 1" });
  await using root = createNode({ path: "shop", transport: await connect(server.url), shutdownTimeoutMs: 100 });
  await root.start();
  await eventually(() => expect(root.health).toMatchObject({ ready: false, why: expect.stringMatching(/max_subscr/) }));
});

it("a JWT that expires is named as such, also to a new connection", async () => {
  warnings();
  const hosted = hostedAccount();
  await using server = await startNatsServer({ config: hosted.config });
  const expiring = () => credsAuthenticator(Buffer.from(hosted.creds(Math.ceil(Date.now() / 1_000) + 3)));
  // The server names the expiry once. A connection that is not yet established then misses it, so another one is made.
  const transport = await eventually(async () => {
    const errors: string[] = [];
    const onError = ({ message }: Error): void => void errors.push(message);
    const connected = await connect(server.url, { authenticator: expiring(), onError });
    await eventually(() => expect(errors.at(-1)).toMatch(/authorization violation/i));
    expect(errors).toContainEqual(expect.stringMatching(/authentication expired/i));
    return connected;
  });
  expect(transport.rejection?.reason).toBe("credentialsExpired");
  const authenticator = credsAuthenticator(Buffer.from(hosted.creds(1_000)));
  await expect(connect(server.url, { authenticator })).rejects.toThrow("the JWT expired at 1970-01-01T00:16:40");
});

describe("servers", () => {
  it("may be separated by commas, and only one of them has to run", async () => {
    await using server = await startNatsServer({ config: withPassword("p@s/s,w%rd") });
    const transport = await connect(`nats://u:p@s/s,w%rd@127.0.0.1:1, ${server.url},`);
    expect(transport.connected).toBe(true);
  });

  it.each([
    "nats://u:hunter2@127.0.0.1:1",
    " NATS://u:a@hunter2/hunter2,hunter2@127.0.0.1:1,nats://hunter2@127.0.0.1:1",
    "nats://u:hunter2%@127.0.0.1:1?token=hunter2",
    "nats://u:hunter2",
    [["nats://u:hunter2@127.0.0.1:1", 4222]],
  ])("%j fails without its secret in the error", async (servers) => {
    const error: unknown = await connectNats({ servers: servers as string, tree: "t" }).catch(
      (thrown: unknown) => thrown,
    );
    expect(error).toMatchObject({ code: expect.stringMatching(/INVALID_OPTION|TRANSPORT_UNAVAILABLE/) });
    expect(inspect(error, { depth: 9 })).not.toContain("hunter2");
  });

  it("keep their secret when the options are passed where a transport or connection belongs", () => {
    const options = { servers: "nats://u:hunter2@127.0.0.1:1", tree: "t" } as never;
    for (const wrong of [() => jetStreamLog(options), () => natsTransport({ connection: options, tree: "t" })]) {
      expect(wrong).toThrow(expect.objectContaining({ code: "INVALID_OPTION", value: {} }));
    }
  });
});
