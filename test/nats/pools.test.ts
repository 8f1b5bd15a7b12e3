/** Pools in real time: in memory, and over a server on which each process has the generated permissions and no others. */
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import {
  type CommandOptions,
  type Commands,
  createNode,
  type HandlerContext,
  memberPath,
  memoryTransport,
  type Node,
  type NodeOptions,
  pool,
  poolAt,
  type PoolOptions,
  serveHealth,
  type Transport,
} from "../../src/index.js";
import { natsPermissions } from "../../src/nats.js";
import { gate } from "../tree/node/kit.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { authorization, openAs, speaker, TREE } from "./permissions/permission-stage.js";

const USERS = {
  shop: natsPermissions("shop", { tree: TREE, pools: ["orders"] }),
  gate: natsPermissions("shop.gate", { tree: TREE }),
  member: natsPermissions("shop.orders", { tree: TREE, members: true, subtree: true }),
};
const UNHURRIED = { failureDetector: { pauseMs: PATIENCE_MS, deadMs: 2 * PATIENCE_MS }, commandTimeoutMs: PATIENCE_MS };
const who = (_: unknown, { path }: HandlerContext): string => path;

let server: NatsServer;
beforeAll(async () => void (server = await startNatsServer({ config: authorization(USERS) })));
afterAll(() => server.stop());

describe.each(["memory", "NATS"])("over %s", (kind) => {
  const memory = memoryTransport();
  const nodes: Node[] = [];
  const connections: Transport[] = [];
  const errors: Error[] = [];
  let shop: Node;
  let caller: Node;

  async function start(user: keyof typeof USERS, options: Omit<NodeOptions, "transport">): Promise<Node> {
    const transport = kind === "memory" ? memory : await openAs(server, user, (error) => errors.push(error));
    if (transport !== memory) connections.push(transport);
    const node = createNode({ ...UNHURRIED, ...options, transport });
    nodes.unshift(node);
    await node.start();
    return node;
  }

  async function open(options: PoolOptions = {}): Promise<void> {
    shop = await start("shop", { path: "shop", children: [pool("orders", options)] });
    caller = await start("gate", { path: "shop.gate" });
    await shop.until("SYNCHRONIZED");
  }

  const orders = () => poolAt(caller, "shop.orders");
  const call = (name: string, options?: CommandOptions) => caller.call<string>("shop.orders", name, null, options);
  const stateOf = async (node: Node) => (await orders().status()).members.find(({ path }) => path === node.path)?.state;

  async function join(commands: Commands = {}, options: Partial<NodeOptions> = {}): Promise<Node> {
    const node = await start("member", { path: memberPath("shop.orders"), commands: { who, ...commands }, ...options });
    await node.until("SYNCHRONIZED");
    await expect.poll(() => stateOf(node)).toMatch(/serving|standby/);
    return node;
  }

  async function inTurn(count: number, name = "who"): Promise<string[]> {
    const answers: string[] = [];
    while (answers.length < count) answers.push(await call(name).catch(() => "failed"));
    return answers;
  }

  afterEach(async () => {
    for (const node of nodes.splice(0)) await node.stop();
    for (const each of connections.splice(0)) await each.close();
    if (errors.length > 0) throw new AggregateError(errors.splice(0), "the server refused something");
  });

  it("equals take turns, and a busy member is passed over", async () => {
    await open();
    const held = gate();
    const [a, b] = [await join({ hold: () => held.opened }), await join()];
    expect(await inTurn(4)).toEqual([a.path, b.path, a.path, b.path]);
    const holding = call("hold");
    expect(await inTurn(3)).toEqual([b.path, b.path, b.path]);
    held.open();
    await holding;
  });

  it("a handler knows its caller, tells progress, and is cancelled", async () => {
    await open();
    const [aborted, controller] = [gate<string | null>(), new AbortController()];
    await join({
      from: (_, context) => context.caller,
      hang: (_, context) => {
        context.signal.addEventListener("abort", () => aborted.open(context.caller));
        context.progress("begun");
        return aborted.opened;
      },
    });
    expect(await call("from")).toBe("shop.gate");
    await shop.tryCommand("orders", "hang", null, { signal: controller.signal, onProgress: () => controller.abort() });
    expect(await aborted.opened).toBe("shop");
  });

  it("keys stay with their members when another one leaves, who is forgotten", async () => {
    await open();
    const [a] = [await join(), await join(), await join()];
    const owners = () => Promise.all(Array.from({ length: 100 }, (_, n) => call("who", { key: `k${n}` })));
    const before = await owners();
    await a.stop();
    const after = await owners();
    expect(new Set(before.filter((path, n) => path !== after[n]))).toEqual(new Set([a.path]));
    expect(await stateOf(a)).toBeUndefined();
  });

  it("a command that only some members know finds them; a call to all tells of each", async () => {
    await open();
    const [, b] = [await join(), await join({ newer: who })];
    expect(await inTurn(2, "newer")).toEqual([b.path, b.path]);
    await expect(call("nothing")).rejects.toMatchObject({ code: "UNKNOWN_COMMAND" });
    expect(await orders().callAll("newer")).toMatchObject([{ error: { code: "UNKNOWN_COMMAND" } }, { value: b.path }]);
  });

  it("calls wait for the first member, readiness for the minimum, and members for a place", async () => {
    await open({ membersMin: 2, membersMax: 2 });
    const [waiting, ready] = [call("who"), orders().untilReady()];
    const a = await join();
    expect(await waiting).toBe(a.path);
    await join();
    expect((await ready).members).toHaveLength(2);
    const third = await start("member", { path: memberPath("shop.orders") });
    await expect.poll(() => third.health.why).toContain("membersMax");
    await a.stop();
    await third.until("SYNCHRONIZED");
  });

  it("an empty pool refuses, if that was chosen", async () => {
    await open({ whenEmpty: "refuse" });
    await expect(call("who", { idempotent: true })).rejects.toMatchObject({ status: "notStarted", code: "NO_MEMBERS" });
  });

  it("a member that keeps failing is spared", async () => {
    await open({ spare: { afterFailures: 1, forMs: PATIENCE_MS } });
    const [, b] = [await join({ who: () => Promise.reject(new Error("broken")) }), await join()];
    expect(await inTurn(4)).toEqual(["failed", b.path, b.path, b.path]);
  });

  it("in a pool of one, the next member serves when the first has drained", async () => {
    await open({ serving: "one" });
    const held = gate();
    const [a, b] = [await join({ hold: () => held.opened }), await join()];
    const holding = call("hold");
    expect(await inTurn(2)).toEqual([a.path, a.path]);
    void a.drain();
    const next = call("who");
    await expect
      .poll(() => orders().status())
      .toMatchObject({ waiting: 1, members: [{ state: "draining" }, { state: "standby" }] });
    held.open();
    await holding;
    expect(await next).toBe(b.path);
  });

  it("members with children are deployed under load, and each call runs once", async () => {
    await open();
    const counts = { made: 0, run: 0, isOver: false };
    const commands = { count: () => ++counts.run };
    const children: NodeOptions["children"] = [
      { id: "w", start: ({ path, transport }) => createNode({ path, transport, commands, ...UNHURRIED }) },
    ];
    const deploy = () => join({ pass: (_, { command }) => command("w", "count") }, { children });
    const members = [await deploy()];
    const load = Array.from({ length: 4 }, async () => {
      for (; !counts.isOver; counts.made++) await call("pass");
    });
    for (let n = 0; n < 3; n++) {
      members.push(await deploy());
      await members.shift()?.stop();
    }
    counts.isOver = true;
    await Promise.all(load);
    expect(counts.run).toBe(counts.made);
  });

  it("health endpoints follow a member's life", async () => {
    const member = await start("member", { path: memberPath("shop.orders") });
    const { port } = await serveHealth(member, { port: 0, host: "127.0.0.1" });
    const get = (path: string) => fetch(`http://127.0.0.1:${port}/${path}`);
    const codes = () => Promise.all(["livez", "readyz?x", "other"].map(async (path) => (await get(path)).status));
    expect(await codes()).toEqual([200, 503, 404]);
    expect(member.health.why).toContain("has never answered");
    for (const path of ["livez", "readyz"])
      expect(await (await get(path)).json()).toEqual({ live: true, ready: false });
    await expect(serveHealth(member, { port, host: "127.0.0.1" })).rejects.toMatchObject({ code: "EADDRINUSE" });
    await expect(serveHealth(member, { port: NaN })).rejects.toMatchObject({ option: "port" });
    await open();
    await expect.poll(codes).toEqual([200, 200, 404]);
    await member.drain();
    expect(await codes()).toEqual([200, 503, 404]);
    await member.stop();
    expect(member.health.live).toBe(false);
    await expect(get("livez")).rejects.toThrow("fetch failed");
  });
});

it("the members' user can speak neither as the pool, nor in another one", async () => {
  await using member = await speaker(server, "member");
  const subjects = ["up.shop.orders", "down.shop.orders.a", "all.shop.orders", "up.shop.prices.a"].map(
    (end) => `ft.${TREE}.${end}`,
  );
  for (const subject of subjects) member.connection.publish(subject);
  await expect.poll(() => member.refused).toEqual(subjects.map((subject) => `publish ${subject}`));
});
