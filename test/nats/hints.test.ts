/** The hint "no responders" on a real server, with both clients and the users' permissions. */
import { MessageChannel } from "node:worker_threads";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import * as core from "../../src/index.js";
import * as nats from "../../src/nats.js";
import { lendTransport, type MessagePort, PortTransport } from "../../src/tree/transport/port-transport.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { clientsOf } from "./clients-of.js";
import { authorization, eventually, TREE as tree } from "./permissions/permission-stage.js";

/** The detector suspects nobody in these tests. */
const UNHURRIED = { failureDetector: { pauseMs: PATIENCE_MS, deadMs: 2 * PATIENCE_MS }, commandTimeoutMs: PATIENCE_MS };

let server: NatsServer;
beforeAll(async () => {
  const config = authorization({
    shop: nats.natsPermissions("shop", { tree, pools: ["orders"], direct: true }),
    member: nats.natsPermissions("shop.orders", { tree, members: true, direct: true }),
    gateway: nats.clientPermissions({ tree, root: "shop", name: "gateway", directTo: ["shop.orders"] }),
    admin: null,
  });
  server = await startNatsServer({ config });
});
afterAll(() => server.stop());

describe.each(["default", "nats2"] as const)("with the client %s", (client) => {
  async function open(user: string) {
    const errors: Error[] = [];
    const url = server.url.replace("//", `//${user}:pw@`);
    const { transport, close } = await clientsOf(nats)[client](url, user, {
      tree,
      onError: (error) => errors.push(error),
    });
    onTestFinished(async () => {
      await close();
      expect(errors).toEqual([]);
    });
    return transport;
  }

  async function start(user: string, options: Omit<core.NodeOptions, "transport">) {
    const transport = await open(user);
    const node = core.createNode({ ...UNHURRIED, ...options, transport });
    onTestFinished(() => node.stop({ timeoutMs: 100 }).then(() => {}));
    await node.start();
    return { node, transport };
  }

  it.each([false, true])("a member whose connection has closed gets no more calls (direct: %s)", async (direct) => {
    const children = [core.pool("orders", { direct, membersMin: 2 })];
    const shop = await start("shop", { path: "shop", children });
    const a = await start("member", { path: "shop.orders.a", commands: { who: () => "a" } });
    await start("member", { path: "shop.orders.b", commands: { who: () => "b" } });
    await core.poolAt(shop.node, "shop.orders").untilReady();
    let route: string | undefined;
    const telemetry = { begin: () => ({ end: (end: core.ActivityEnd) => void (route = end.route) }) };
    const transport = await open("gateway");
    const gateway = core.createClient({ ...UNHURRIED, root: "shop", name: "gateway", transport, telemetry });
    onTestFinished(() => gateway.stop({ timeoutMs: 100 }).then(() => {}));
    const call = (key: number) => gateway.call<string>("shop.orders", "who", null, { key: `k${key}` });
    const callAll = () => Promise.all(Array.from({ length: 20 }, (_, key) => call(key)));
    await expect.poll(() => callAll().then(() => route === "direct")).toBe(direct);
    const keyOfA = (await callAll()).indexOf("a");

    let isHinted = false;
    (direct ? transport : shop.transport).onNoListener?.(() => (isHinted = true));
    await a.transport.close();
    await eventually(() => {
      if (!isHinted) call(keyOfA).catch(() => {});
      return isHinted;
    }, "a hint");
    expect(new Set(await callAll())).toEqual(new Set(["b"]));
  });

  it.each(["itself", "a borrower"])(
    "the transport gives the status to %s as a hint, and to no subscriber",
    async (who) => {
      const own = await open("admin");
      const transport = who === "itself" ? own : borrow(own);
      const seen: string[] = [];
      for (const pattern of ["up.*", "up.>"]) transport.subscribe(pattern, (_, subject) => seen.push(subject));
      transport.onNoListener?.((subject) => seen.push(`hint ${subject}`));
      transport.publish("down.a", new Uint8Array(1), { hintSubject: "up.a" });
      transport.publish("up.b.empty", new Uint8Array(0), { hintSubject: "up.b" });
      await expect.poll(() => seen).toEqual(["hint up.a", "up.b.empty"]);
    },
  );
});

function borrow(transport: core.Transport): core.Transport {
  const { port1, port2 } = new MessageChannel();
  const adapt = (port: typeof port1): MessagePort => ({
    post: (message) => port.postMessage(message),
    listen: (listener) => {
      port.on("message", listener);
      return () => void port.off("message", listener);
    },
  });
  onTestFinished(() => port1.close());
  onTestFinished(lendTransport(adapt(port1), transport));
  return new PortTransport(adapt(port2), transport);
}
