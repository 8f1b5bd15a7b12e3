/** What a node logs of the calls that it denies, and the path that its rule sees for a singleton. */
import { expect, it } from "vitest";
import { createClient, createNode, memoryTransport, nodeOperations, type PassingCall } from "../../../src/index.js";
import { range } from "../../actors/cluster/kit.js";
import { nodeChild, Shop } from "./shop.js";

const codeOf = (call: Promise<unknown>) => call.catch((error: { code: string }) => error.code);

it("logs each denied caller once a minute, and at most 20 callers", async () => {
  const shop = new Shop({ authorize: () => false });
  await shop.replica("home");
  const clients = range(25).map((n) => createClient({ root: "shop", name: `c${n}`, ...shop.process(`c${n}`) }));
  const refund = (callers: typeof clients) =>
    shop.settle(Promise.all(callers.map((each) => codeOf(each.call("shop", "refund")))));
  const [first] = clients as [(typeof clients)[number]];
  expect(await refund([first, first])).toEqual(["FORBIDDEN", "FORBIDDEN"]);
  const line = { event: "call.forbidden", path: "shop", caller: first.path, target: "shop", name: "refund" };
  expect(shop.logged("call.forbidden")).toEqual([line]);
  await refund(clients);
  expect(shop.logged("call.forbidden")).toHaveLength(20);
  await shop.world.run(60_000);
  await refund([first]);
  expect(shop.logged("call.forbidden").slice(20)).toEqual([line]);
});

it("counts the connections of a client as one caller, and names the operation in the message", async () => {
  const transport = memoryTransport();
  const messages: string[] = [];
  const info = ({ event }: { event?: unknown }, message: string) =>
    void (event === "call.forbidden" && messages.push(message));
  const logger = { debug() {}, info, warn() {}, error() {} };
  await using root = createNode({ path: "shop", transport, logger, authorize: () => false });
  await root.start();
  for (const name of [...range(25).map(() => "cron"), "intern"]) {
    await using client = createClient({ root: "shop", name, transport });
    await expect(client.call("shop", "refund")).rejects.toMatchObject({ code: "FORBIDDEN" });
  }
  expect(messages).toEqual([expect.stringMatching(/cron.*"refund"/), expect.stringMatching(/intern.*"refund"/)]);
});

it("logs an action that a node without a rule denies", async () => {
  const shop = new Shop();
  await shop.replica("home");
  const [till, van] = [await shop.node("till"), await shop.node("van")];
  expect(await shop.settle(codeOf(van.call(till.path, nodeOperations.hold.command, {})))).toBe("FORBIDDEN");
  expect(shop.logged("call.forbidden")).toMatchObject([{ path: till.path, caller: van.path, name: "ft.node.hold" }]);
});

it("shows a singleton's alias to a node between the caller and its replica, and the real path to the replica", async () => {
  const shop = new Shop();
  const seen: string[] = [];
  const noting = (who: string) => ({ authorize: ({ path }: PassingCall) => seen.push(`${who} ${path}`) > 0 });
  let call!: () => Promise<unknown>;
  const startClerk: ReturnType<typeof nodeChild>["start"] = (context) => {
    const clerk = nodeChild("clerk", {}).start(context);
    call = () => clerk.call("shop.feed", "ping");
    return clerk;
  };
  const feed = { ...nodeChild("feed", { commands: { ping: () => "pong" } }), singleton: true };
  const desk = nodeChild("desk", { ...noting("desk"), children: [{ id: "clerk", start: startClerk }] });
  await shop.replica("home", { children: [feed, desk], node: noting("replica") });
  expect(await shop.settle(call())).toBe("pong");
  expect(seen).toEqual(["desk shop.feed", "replica shop.replicas.home.feed"]);
});
