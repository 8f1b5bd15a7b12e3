/** What a handler tells of its failure crosses a real server twice: up from a grandchild, and down to it. */
import { expect, test } from "vitest";
import { CommandError, createNode, type HandlerContext, HandlerError, type NodeOptions } from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import { startNatsServer } from "../support/servers/nats-server.js";

const reserve = (): never => {
  throw new HandlerError("OUT_OF_STOCK", { message: "two are left", details: { left: 2 }, retryable: true });
};

/** Its own call is not taken: nobody serves it. */
const passOn = (_: unknown, { request }: HandlerContext) => request("nothing");

const TREE: readonly Omit<NodeOptions, "transport">[] = [
  { path: "shop", children: [{ id: "orders" }], requests: { reserve, passOn } },
  { path: "shop.orders", children: [{ id: "eu" }] },
  { path: "shop.orders.eu", commands: { reserve, passOn } },
];

test("a handler's code, details and whether to try again arrive over two hops", async () => {
  const server = await startNatsServer();
  const transports = await Promise.all(
    TREE.map(({ path: name }) => connectNats({ servers: server.url, tree: "test", name })),
  );
  const nodes = TREE.map((options, i) =>
    createNode({ ...options, transport: transports[i] as (typeof transports)[0] }),
  );
  const [shop, , eu] = nodes;
  await Promise.all(nodes.map((node) => node.start()));
  await Promise.all(nodes.map((node) => node.until("SYNCHRONIZED")));
  for (const call of [() => shop?.command("orders.eu", "reserve"), () => eu?.request("reserve")]) {
    const error: unknown = await call()?.catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(CommandError);
    expect(error).toMatchObject({ handlerCode: "OUT_OF_STOCK", details: { left: 2 }, retryable: true });
  }
  for (const call of [() => shop?.command("orders.eu", "passOn"), () => eu?.request("passOn")]) {
    const error: unknown = await call()?.catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: "HANDLER_FAILED", handlerCode: "ft.UNKNOWN_COMMAND", details: undefined });
  }
  await Promise.all(nodes.map((node) => node.stop()));
  await Promise.all(transports.map((transport) => transport.close()));
  await server.stop();
});
