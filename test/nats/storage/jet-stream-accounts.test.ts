/** Logs on JetStream as companies configure it: shared servers, accounts with limits, permissions and leaf nodes. */
import { credsAuthenticator } from "@nats-io/transport-node";
import { describe, expect, it, onTestFinished } from "vitest";
import { elect } from "../../../src/index.js";
import { formatNatsPermissions, jetStreamLog, type NatsPermissions, natsPermissions } from "../../../src/nats.js";
import { eventually } from "../../support/eventually.js";
import { startNatsCluster } from "../../support/servers/nats-cluster.js";
import { freePorts } from "../../support/ports.js";
import { hostedAccount } from "../../support/servers/nats-jwt.js";
import { type NatsServer, type NatsServerOptions, startNatsServer } from "../../support/servers/nats-server.js";
import { ignoreStalls } from "../../support/stall-free-clock.js";
import { ask, connect, get, isAtLeast, leads, QUICK, set, warnings } from "./jet-stream-kit.js";

ignoreStalls();

const USER = { user: "u", pass: "p" };

async function start(options: NatsServerOptions): Promise<NatsServer> {
  const server = await startNatsServer({ jetstream: true, ...options });
  onTestFinished(() => server.stop());
  return server;
}

const account = (more: string, user = ""): string =>
  `accounts { A { users: [{ user: u, password: p, ${user} }], ${more} } }\nauthorization { timeout: 60 }`;

describe("a stream that exists", () => {
  it.each([
    [{ namespace: "acme-eu", tree: "shop" }, "x", { namespace: "acme", tree: "eu-shop" }, "x"],
    [{ namespace: "ft", tree: "a" }, "b-log-c", { namespace: "ft", tree: "a-log-b" }, "c"],
  ])("of the tree %o is rejected by another tree, naming both", async (owner, owned, other, wanted) => {
    const { url } = await start({});
    await using first = elect(owned, { log: jetStreamLog(await connect(url, owner), QUICK) });
    const term = await leads(first);
    await set(term, "k", 1);
    await expect(elect(wanted, { log: jetStreamLog(await connect(url, other), QUICK) }).next()).rejects.toMatchObject({
      code: "LOG_UNAVAILABLE",
      message: expect.stringMatching(`${other.namespace}/${other.tree} .* ${owner.namespace}/${owner.tree};`),
    });
    expect(await get(term, "k")).toBe(1);
  });

  it("has a format mark; it is read without one, and not with a newer one", async () => {
    const transport = await connect((await start({})).url);
    const log = jetStreamLog(transport, QUICK);
    for await (const term of elect("x", { log })) if ((await set(term, "k", 1)) === null) break;
    const { config } = await ask(transport, "STREAM.INFO.ft-t-log-x");
    expect(config.description).toBe("fractal-tree log, format 1");
    await ask(transport, "STREAM.UPDATE.ft-t-log-x", { ...config, description: "" });
    await using unmarked = elect("x", { log });
    expect(await get(await leads(unmarked), "k")).toBe(1);
    await ask(transport, "STREAM.UPDATE.ft-t-log-x", { ...config, description: "fractal-tree log, format 2" });
    await expect(elect("x", { log }).next()).rejects.toMatchObject({ code: "LOG_TOO_NEW", version: 2 });
  });
});

describe("an account with limits", () => {
  it("that requires a stream size names the option, and the log stays within that size", async () => {
    const { url } = await start({ config: account("jetstream { max_file: 1GB, max_bytes_required: true }") });
    const transport = await connect(url, USER);
    await expect(elect("x", { log: jetStreamLog(transport) }).next()).rejects.toThrow("streamBytesMax");
    await using election = elect("x", { log: jetStreamLog(transport, { ...QUICK, streamBytesMax: 2_000_000 }) });
    const term = await leads(election);
    for (let n = 1; n <= 400; n++) await set(term, "k", [n, "x".repeat(20_000)]);
    expect(await get(term, "k")).toContain(400);
  });

  it("on storage holds streams up to its size on a single server", async () => {
    const { url } = await start({ config: account("jetstream { max_file: 100MB, max_bytes_required: true }") });
    const log = jetStreamLog(await connect(url, USER), { ...QUICK, streamBytesMax: 45_000_000 });
    for (const name of ["x", "y"]) {
      await using election = elect(name, { log });
      await leads(election);
    }
    await expect(elect("z", { log }).next()).rejects.toThrow("more storage");
  });

  it("on consumers has a candidate wait with a warning, until another one has deleted its consumer", async () => {
    const warned = warnings();
    const transport = await connect((await start({ config: account("jetstream { max_consumers: 1 }") })).url, USER);
    await using first = elect("x", { log: jetStreamLog(transport, QUICK) });
    await leads(first);
    await using second = elect("x", { log: jetStreamLog(transport, QUICK) });
    const next = leads(second);
    await eventually(() => expect(warned()).toContain("max_consumers"));
    await first.close();
    expect((await next).number).toBeGreaterThan(0);
  });

  it("receives a request to delete each consumer that a log has created", async () => {
    const transport = await connect((await start({})).url);
    const requests: string[] = [];
    transport.subscribe("$JS.API.CONSUMER.>", (_, subject) => void requests.push(subject.split(".")[3] ?? ""));
    for await (const term of elect("x", { log: jetStreamLog(transport, QUICK) })) if (term.number > 0) break;
    await eventually(() => expect(requests.slice(-2)).toEqual(["CREATE", "DELETE"]));
  });

  it("and only a tier for three replicas gets three by default", async () => {
    const hosted = hostedAccount({ tiered_limits: { R3: { disk_storage: 1e9, streams: -1, consumer: -1 } } });
    await using cluster = await startNatsCluster(3, { jetstream: true, config: hosted.config });
    const transport = await connect(cluster.urls, { authenticator: credsAuthenticator(Buffer.from(hosted.creds())) });
    await using election = elect("x", { log: jetStreamLog(transport) });
    await set(await leads(election), "k", 1);
    expect((await ask(transport, "STREAM.INFO.ft-t-log-x")).config.num_replicas).toBe(3);
    await expect(elect("y", { log: jetStreamLog(transport, { replicas: 1 }) }).next()).rejects.toThrow("replicas");
  });
});

describe("permissions", () => {
  const needed = natsPermissions("x", { tree: "t", logs: ["x"] });

  async function decideMuch(server: NatsServer): Promise<readonly Error[]> {
    const errors: Error[] = [];
    const transport = await connect(server.url, { ...USER, onError: (error) => errors.push(error) });
    for (const round of [1, 2]) {
      await using election = elect("x", { log: jetStreamLog(transport, QUICK) });
      const term = await leads(election);
      for (let n = 0; n < 30; n++) await set(term, "k", [round, "x".repeat(100_000)]);
    }
    return errors;
  }

  it("of the previous release still suffice, without an error", async () => {
    const allow = needed.publish.allow.filter((subject) => !/DELETE|FC\.\*/.test(subject));
    const old: NatsPermissions = { ...needed, publish: { allow } };
    const server = await start({ config: account("jetstream: enabled", formatNatsPermissions(old)) });
    expect(await decideMuch(server)).toEqual([]);
  });

  it("cover the newer flow-control subjects", async ({ skip }) => {
    const config = account("jetstream: enabled", formatNatsPermissions(needed));
    const server = await start({ config });
    skip(!(await isAtLeast(server, "2.14")), "the server has only the older subjects");
    await server.restart({ config: `feature_flags { js_ack_fc_v2: true }\n${config}` });
    expect(await decideMuch(server)).toEqual([]);
  });
});

describe("behind a leaf node", () => {
  async function hubAndLeaf({ leafConfig = "", user = "" }): Promise<{ hub: NatsServer; leaf: NatsServer }> {
    const [port] = await freePorts(1);
    const link = `leafnodes { listen: "127.0.0.1:${port}", authorization { timeout: 60 } }`;
    const hub = await start({ config: `jetstream { domain: hub }\n${account("jetstream: enabled")}\n${link}` });
    const remote = `leafnodes { remotes: [{ url: "nats://u:p@127.0.0.1:${port}", account: A }] }`;
    return { hub, leaf: await start({ jetstream: false, config: `${leafConfig}\n${account("", user)}\n${remote}` }) };
  }

  it.each([{ domain: "hub" }, { apiPrefix: "$JS.hub.API" }])("%o outlasts outages of the hub", async (address) => {
    const warned = warnings();
    const user = formatNatsPermissions(natsPermissions("x", { tree: "t", logs: ["x"], ...address }));
    const { hub, leaf } = await hubAndLeaf({ user });
    await hub.kill();
    const log = jetStreamLog(await connect(leaf.url, USER), { ...QUICK, ...address });
    await using election = elect("x", { log });
    const next = leads(election);
    await eventually(() => expect(warned()).toContain("no server answers at $JS.hub.API"));
    await hub.restart();
    await set(await next, "k", 1);
    expect(warned()).not.toMatch(/-js|PermissionDenied/);
  });

  it("with default_js_domain, a candidate that starts during an outage waits", async ({ skip }) => {
    const warned = warnings();
    const { hub, leaf } = await hubAndLeaf({ leafConfig: "default_js_domain { A: hub }" });
    skip(!(await isAtLeast(leaf, "2.12")), "the server does not say where it forwards a request");
    await hub.kill();
    await using election = elect("x", { log: jetStreamLog(await connect(leaf.url, USER), QUICK) });
    const next = leads(election);
    await eventually(() => expect(warned()).toContain("waits for JetStream"));
    await hub.restart();
    await set(await next, "k", 1);
  });

  it("with default_js_domain, a standby outlasts an outage and then leads", async () => {
    const warned = warnings();
    const { hub, leaf } = await hubAndLeaf({ leafConfig: "default_js_domain { A: hub }" });
    const behind = await connect(leaf.url, USER);
    await eventually(() => ask(behind, "INFO", {}, 3_000));
    await using leader = elect("x", { log: jetStreamLog(await connect(hub.url, USER), QUICK), id: "a" });
    await set(await leads(leader), "k", 1);
    await using standby = elect("x", { log: jetStreamLog(behind, QUICK) });
    const next = leads(standby);
    await eventually(() => expect(standby.leader?.id).toBe("a"));
    await hub.kill();
    await eventually(() => expect(warned()).toContain("waits for JetStream"));
    await hub.restart();
    await leader.close();
    expect(await get(await next, "k")).toBe(1);
  });

  it("a log of large records is truncated without an answer above max_payload", async () => {
    const { hub, leaf } = await hubAndLeaf({});
    const [transport, observer] = [await connect(leaf.url, USER), await connect(hub.url, USER)];
    let largest = 0;
    observer.subscribe("_INBOX.>", (payload) => void (largest = Math.max(largest, payload.length)));
    await using election = elect("x", { log: jetStreamLog(transport, { domain: "hub" }), snapshotEvery: 4 });
    const term = await leads(election);
    for (let n = 0; n < 20; n++) await set(term, `k${n % 2}`, String(n).padEnd(900_000, "x"));
    const first = async () => (await ask(observer, "STREAM.INFO.ft-t-log-x")).state.first_seq;
    await eventually(async () => expect(await first()).toBeGreaterThan(1));
    expect(largest).toBeGreaterThan(900_000);
    expect(largest).toBeLessThanOrEqual(transport.maxPayloadBytes);
  });
});

it.each([
  [{ streamBytesMax: 512 }, "streamBytesMax"],
  [{ domain: "a.b" }, "domain"],
  [{ apiPrefix: "$JS.>" }, "apiPrefix"],
  [{ domain: "hub", apiPrefix: "$JS.hub.API" }, "apiPrefix"],
])("jetStreamLog rejects %o", async (options, option) => {
  const transport = await connect((await start({})).url);
  expect(() => jetStreamLog(transport, options)).toThrow(expect.objectContaining({ option }));
});
