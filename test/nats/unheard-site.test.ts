/** An autonomous site that cannot publish to its parent gives the parent up, says why, and rejoins once it can. */
import { afterEach, it, type TestContext, vi } from "vitest";
import { createNode, type Logger, type Node, type NodeOptions } from "../../src/index.js";
import { natsPermissions } from "../../src/nats.js";
import { examined } from "../cli/doctor-kit.js";
import { eventually } from "../support/eventually.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { freePort } from "../support/ports.js";
import { connect } from "./storage/jet-stream-kit.js";
import { authorization, TREE, userForEach, type Users } from "./permissions/permission-stage.js";

afterEach(() => void vi.unstubAllEnvs().restoreAllMocks());

const USERS: Users = { ...userForEach(["hq"]), ...userForEach(["hq.s1", "hq.s2"], { subtree: true }) };
const UP = `ft.${TREE}.up.hq.s1`;

interface Started {
  readonly node: Node;
  /** The messages of `parent.missing`. */
  readonly missing: readonly string[];
}

async function start(
  test: TestContext,
  path: string,
  server: NatsServer,
  more: Partial<NodeOptions> = {},
): Promise<Started> {
  const missing: string[] = [];
  const warn: Logger["warn"] = (fields, message) => {
    if ("event" in fields && fields.event === "parent.missing") missing.push(message);
  };
  const transport = await connect(server.url, { tree: TREE, user: path, pass: "pw", onError: () => {} }, test);
  const logger = { debug() {}, info() {}, warn, error() {} };
  const node = createNode({ path, transport, logger, detection: "fast", shutdownTimeoutMs: 100, ...more });
  test.onTestFinished(() => node[Symbol.asyncDispose]());
  await node.start();
  return { node, missing };
}

/** The sibling keeps the parent's broadcasts going. */
async function startFleet(test: TestContext, hub: NatsServer, siteServer: NatsServer): Promise<Started> {
  await start(test, "hq", hub);
  await start(test, "hq.s2", hub);
  const site = await start(test, "hq.s1", siteServer, { autonomous: true });
  await joined(test, site);
  return site;
}

function joined({ expect }: TestContext, { node }: Started): Promise<void> {
  return eventually(() => expect([node.state, node.health.why]).toEqual(["SYNCHRONIZED", ""]));
}

async function startHub(test: TestContext): Promise<{ hub: NatsServer; leafConfig: (user: string) => string }> {
  const port = await freePort();
  const hub = await startNatsServer({ config: `leafnodes { listen: "127.0.0.1:${port}" }\n${authorization(USERS)}` });
  test.onTestFinished(() => hub.stop());
  return { hub, leafConfig: (user) => `leafnodes { remotes: [{ url: "nats://${user}:pw@127.0.0.1:${port}" }] }` };
}

it.concurrent("names the subject that its server denies", async (test) => {
  const { expect } = test;
  await using server = await startNatsServer({ config: authorization(USERS) });
  const site = await startFleet(test, server, server);
  const mute = { ...natsPermissions("hq.s1", { tree: TREE, subtree: true }), publish: { allow: ["other"] } };
  await server.reload(authorization({ ...USERS, "hq.s1": mute }));
  const denial = `does not let this user publish ${UP}`;
  await eventually(() => expect(site.missing).toEqual([expect.stringContaining(denial)]));
  expect([site.node.state, site.node.health.why]).toEqual(["DEGRADED", expect.stringContaining(denial)]);
  await server.reload(authorization(USERS));
  await joined(test, site);
});

it.concurrent("notices a sibling's credentials at its leaf server", async (test) => {
  const { expect } = test;
  const { hub, leafConfig } = await startHub(test);
  await using leaf = await startNatsServer({ config: leafConfig("hq.s1") });
  const site = await startFleet(test, hub, leaf);
  await leaf.restart({ config: leafConfig("hq.s2") });
  await eventually(() => expect(site.missing).toEqual([expect.stringContaining(`publish to ${UP}`)]));
  expect(site.node.state).toBe("DEGRADED");
  expect(site.node.health).toMatchObject({ ready: true, why: expect.stringContaining(`publish to ${UP}`) });
  await leaf.restart({ config: leafConfig("hq.s1") });
  await joined(test, site);
});

it.concurrent("advises a look at its leaf server's credentials when the hub has revoked them", async (test) => {
  const { expect } = test;
  const { hub, leafConfig } = await startHub(test);
  await using leaf = await startNatsServer({ config: leafConfig("hq.s1") });
  const site = await startFleet(test, hub, leaf);
  await hub.restart({ config: hub.config.replace('user: "hq.s1"', 'user: "retired"') });
  await eventually(() => expect(site.missing).toEqual([expect.stringContaining("revoked")]));
  expect(site.node.health).toMatchObject({ ready: true, why: expect.stringContaining("revoked") });
});

it("doctor says that it has not checked the hub of a leaf server", async (test) => {
  const { expect } = test;
  const { leafConfig } = await startHub(test);
  await using leaf = await startNatsServer({ config: leafConfig("hq.s2") });
  const check = (...more: string[]) => examined({ NATS_URL: leaf.url }, "--node", "hq.s1", ...more);
  expect(await check()).toMatch(/\npermissions ok .*if it is a leaf, its hub was not checked/);
  expect(await check("--monitor", leaf.monitoringUrl)).toMatch(/\npermissions skip .*its hub was not checked/);
});
