/** The option `confine` beside real processes of 0.7.0, which does not know it. */
import { fork } from "node:child_process";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { startApp } from "../../src/app.js";
import { createNode, type Grant, memoryLog, type Node, type NodeOptions } from "../../src/index.js";
import { connectNats, natsPermissions } from "../../src/nats.js";
import { hosting, locks, stores, tasks } from "../../src/services.js";
import { examined } from "../cli/doctor-kit.js";
import { startNatsServer } from "../support/nats-server.js";
import { freePorts } from "../support/ports.js";
import { findPostgres, startPostgres } from "../support/postgres.js";
import { modulesOf } from "./releases.js";

const GRANT: Grant = { owns: ["own/*"], reads: ["prices/*"], creates: ["sale"], works: ["refund"], calls: ["hq.bank"] };

/** Runs an action of confined-process.mjs. Resolves with its result, with "done", or with the error's code and message. */
type Ask = (action: string, ...args: readonly unknown[]) => Promise<unknown>;

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

async function startOld(settings: { nats: string; path?: string; isRoot?: boolean; storage?: string }): Promise<Ask> {
  const text = JSON.stringify({ ...settings, modules: await modulesOf("e67a37e7") });
  const child = fork(new URL("confined-process.mjs", import.meta.url), [text], { execArgv: [] });
  onTestFinished(() => void child.kill("SIGKILL"));
  const waiting = new Map<number, (value: unknown) => void>();
  child.on("message", ({ id, value }: { id: number; value: unknown }) => waiting.get(id)?.(value));
  await new Promise((resolve, reject) => {
    waiting.set(0, resolve);
    child.once("exit", (code) => reject(new Error(`the process of 0.7.0 has exited with ${code}`)));
  });
  return (action, ...args) =>
    new Promise((resolve) => {
      const id = waiting.size;
      waiting.set(id, resolve);
      child.send({ id, action, args });
    });
}

async function startServer(config = ""): Promise<string> {
  const server = await startNatsServer({ config });
  onTestFinished(() => server[Symbol.asyncDispose]());
  return server.url;
}

async function startNew(servers: string, path: string, options: Partial<NodeOptions> = {}, login = {}): Promise<Node> {
  const transport = await connectNats({ servers, tree: "hq", ...login });
  const node = createNode({ path, transport, logger: "silent", commands: { ping: () => "pong" }, ...options });
  onTestFinished(() => node.stop({ timeoutMs: 500 }).then(() => transport.close()));
  await node.start();
  await node.until("SYNCHRONIZED");
  return node;
}

describe.for([
  { name: "a child of 0.7.0", hasRegion: false },
  { name: "a shop below a confined region of 0.7.0", hasRegion: true },
])("$name", ({ hasRegion }) => {
  async function startTree(confine: () => Grant, leaseMs = 60_000) {
    const nats = await startServer();
    const hq = await startNew(nats, "hq", { confine, ...hosting(memoryLog(), { leaseMs }) });
    const child = await startOld({ nats, path: "hq.north" });
    const shop = hasRegion ? await startOld({ nats, path: "hq.north.shop" }) : child;
    return { nats, hq, shop };
  }

  test("uses only the keys, locks, tasks and paths that it is granted, and its own checkpoints", async () => {
    const { nats, hq, shop } = await startTree(() => GRANT);
    await stores(hq).put("prices/tea", 3);
    await stores(hq).put("secret", 1);
    expect([await shop("put", "own/a", 7), await shop("get", "own/a"), await shop("get", "prices/tea")]) //
      .toEqual(["done", 7, 3]);
    expect(await shop("put", "prices/tea", 0)).toMatch(/^FORBIDDEN: .*"prices\/tea": add that to owns/);
    expect(await shop("get", "secret")).toMatch(/^FORBIDDEN: .*"secret": add that to reads/);
    expect((await stores(hq).get("prices/tea"))?.value).toBe(3);

    expect(await shop("lock", "own/till")).toBe("done");
    expect(await shop("lock", "vault")).toMatch(/^FORBIDDEN: .*"vault": add that to owns/);

    const payroll = await tasks(hq).create({ type: "payroll" });
    expect(await tasks(hq).explain(String(await shop("create", "sale")))).toMatchObject({ type: "sale" });
    expect(await shop("create", "payroll")).toMatch(/^FORBIDDEN: .*add that to creates/);
    expect(await shop("work", "payroll")).toMatch(/^FORBIDDEN: .*add that to works/);
    expect(await shop("cancel", payroll.id)).toMatch(/^FORBIDDEN: .*has not created it/);

    expect(await shop("work", "refund")).toBe("done");
    const refund = await tasks(hq).create({ type: "refund", retry: { initialDelayMs: 1 } });
    expect(await refund.result).toBe("saved in attempt 1");

    await Promise.all([startNew(nats, "hq.bank"), startNew(nats, "hq.south")]);
    expect(await shop("call", "hq.bank")).toBe("pong");
    expect(await shop("call", "hq.south")).toMatch(/^FORBIDDEN: .*"hq.south": add that to calls/);
  });

  test("loses a lock whose grant is withdrawn, and keeps what is still granted", async () => {
    let grant = GRANT;
    const { hq, shop } = await startTree(() => grant, 3_000);
    expect(await shop("lock", "own/till")).toBe("done");
    grant = { owns: ["own/key"] };
    await shop("untilLost", "own/till");
    await using held = await locks(hq).acquire("own/till");
    expect(held.isHeld).toBe(true);
    expect(await shop("lock", "own/till")).toMatch(/^FORBIDDEN: /);
    expect(await shop("put", "own/key", 1)).toBe("done");
  });
});

test("a child of 0.7.0 that has obeyed a newer copy of the root rejoins the root, which keeps its epoch", async () => {
  const [leafPort] = await freePorts(1);
  const users = [
    { user: "hq", password: "a", permissions: natsPermissions("hq", { tree: "hq" }) },
    { user: "shop", password: "b", permissions: natsPermissions("hq.shop", { tree: "hq", subtree: true }) },
  ];
  const hub = await startServer(
    `leafnodes { listen: "127.0.0.1:${leafPort}" }\nauthorization ${JSON.stringify({ users, timeout: 30 })}`,
  );
  const leaf = await startServer(`leafnodes { remotes: [{ url: "nats://shop:b@127.0.0.1:${leafPort}" }] }`);
  const hq = await startNew(hub, "hq", { confine: () => GRANT, ...hosting(memoryLog()) }, { user: "hq", pass: "a" });
  const shop = await startOld({ nats: leaf, path: "hq.shop" });
  const { epoch } = hq;
  const pingFrom = (root: Node) => () => root.command("shop", "ping", null, { timeoutMs: 500 }).catch(() => null);

  const copy = await startNew(leaf, "hq");
  await expect.poll(pingFrom(copy)).toBe("pong");
  await copy.stop({ timeoutMs: 500 });
  await expect.poll(pingFrom(hq)).toBe("pong");
  expect([await shop("put", "own/a", 1), hq.health.live, hq.epoch]).toEqual(["done", true, epoch]);
});

test("a root of 0.7.0 serves no child of a confining region, and the error says to upgrade the root", async () => {
  const nats = await startServer();
  const hq = await startOld({ nats, path: "hq", isRoot: true });
  const region = await startNew(nats, "hq.north", { confine: () => ({ ...GRANT, calls: ["hq"] }) });
  const oldShop = await startOld({ nats, path: "hq.north.old" });
  const newShop = await startNew(nats, "hq.north.new");

  for (const [action, name] of Object.entries({ put: "own/a", get: "own/a", lock: "own/till", create: "sale" }))
    expect(await oldShop(action, name, 1)).toMatch(/^FORBIDDEN: .*upgrade the root/);
  await expect(stores(newShop).put("own/a", 1)).rejects.toThrow(/upgrade the root/);
  await expect(tasks(newShop).work({ refund: () => {} })).rejects.toThrow(/upgrade the root/);
  expect(await stores(region).get("own/a")).toBeNull();

  await stores(region).put("own/a", 2);
  expect([await hq("get", "own/a"), await oldShop("call", "hq")]).toEqual([2, "pong"]);
});

test.for(["0.7.0", "this release"])(
  "doctor warns while only some replicas have parts.root.confine, under a root of %s",
  async (root) => {
    const [nats, postgres] = await Promise.all([startServer(), startPostgres(await findPostgres())]);
    onTestFinished(() => postgres[Symbol.asyncDispose]());
    const storage = postgres.connectionString;
    if (root === "0.7.0") await startOld({ nats, storage });
    const parts = { root: { confine: () => GRANT } };
    await using app = await startApp({ name: "hq", storage, nats, logger: "silent", parts });
    const doctor = () => examined({ NATS_URL: nats }, "--tree", "hq", "--storage", storage);
    if (root !== "0.7.0") {
      expect(await doctor()).not.toContain("confine");
      await startOld({ nats, storage });
    }
    expect(app.isRoot).toBe(root !== "0.7.0");
    expect(await doctor()).toMatch(/^exit 0\n.*\nsettings warn [^\n]*parts\.root\.confine[^\n]*confines no child/s);
  },
);
