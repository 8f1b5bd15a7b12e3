/** The option `confine` on real servers. */
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { type AppOptions, startApp } from "../../../src/app.js";
import { createNode, type Grant, memoryLog, type Node, type NodeOptions } from "../../../src/index.js";
import { connectNats, natsPermissions } from "../../../src/nats.js";
import { hosting, stores } from "../../../src/services.js";
import { examined } from "../../cli/doctor-kit.js";
import { startNatsServer } from "../../support/servers/nats-server.js";
import { freePorts } from "../../support/ports.js";
import { findPostgres, startPostgres } from "../../support/servers/postgres.js";

const GRANT: Grant = { owns: ["own/*"] };

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

async function startServer(config = ""): Promise<string> {
  const server = await startNatsServer({ config });
  onTestFinished(() => server[Symbol.asyncDispose]());
  return server.url;
}

async function startNode(servers: string, path: string, options: Partial<NodeOptions> = {}, login = {}): Promise<Node> {
  const transport = await connectNats({ servers, tree: "hq", ...login });
  const node = createNode({ path, transport, logger: "silent", commands: { ping: () => "pong" }, ...options });
  onTestFinished(() => node.stop({ timeoutMs: 500 }).then(() => transport.close()));
  await node.start();
  await node.until("SYNCHRONIZED");
  return node;
}

test("a child that has obeyed a newer copy of the root rejoins the root, which keeps its epoch", async () => {
  const [leafPort] = await freePorts(1);
  const users = [
    { user: "hq", password: "a", permissions: natsPermissions("hq", { tree: "hq" }) },
    { user: "shop", password: "b", permissions: natsPermissions("hq.shop", { tree: "hq", subtree: true }) },
  ];
  const hub = await startServer(
    `leafnodes { listen: "127.0.0.1:${leafPort}" }\nauthorization ${JSON.stringify({ users, timeout: 30 })}`,
  );
  const leaf = await startServer(`leafnodes { remotes: [{ url: "nats://shop:b@127.0.0.1:${leafPort}" }] }`);
  const hq = await startNode(hub, "hq", { confine: () => GRANT, ...hosting(memoryLog()) }, { user: "hq", pass: "a" });
  const shop = await startNode(leaf, "hq.shop");
  const { epoch } = hq;
  const pingFrom = (root: Node) => () => root.command("shop", "ping", null, { timeoutMs: 500 }).catch(() => null);

  const copy = await startNode(leaf, "hq");
  await expect.poll(pingFrom(copy)).toBe("pong");
  await copy.stop({ timeoutMs: 500 });
  await expect.poll(pingFrom(hq)).toBe("pong");
  await stores(shop).put("own/a", 1);
  expect([hq.health.live, hq.epoch]).toEqual([true, epoch]);
});

test.for(["has", "lacks"])(
  "doctor warns while only some replicas have parts.root.confine, under a root that %s it",
  async (root) => {
    const [nats, postgres] = await Promise.all([startServer(), startPostgres(await findPostgres())]);
    onTestFinished(() => postgres[Symbol.asyncDispose]());
    const storage = postgres.connectionString;
    const open: AppOptions = { name: "hq", storage, nats, logger: "silent" };
    const confining: AppOptions = { ...open, parts: { root: { confine: () => GRANT } } };
    const doctor = () => examined({ NATS_URL: nats }, "--tree", "hq", "--storage", storage);
    await using first = await startApp(root === "has" ? confining : open);
    expect(await doctor()).not.toContain("confine");
    await using _ = await startApp(root === "has" ? open : confining);
    expect(first.isRoot).toBe(true);
    expect(await doctor()).toMatch(/^exit 0\n.*\nsettings warn [^\n]*parts\.root\.confine[^\n]*confines no child/s);
  },
);
