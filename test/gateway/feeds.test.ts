/** All readers of an actor share one subscription, which ends after the last reader has left. */
import { expect, it, vi } from "vitest";
import { Watches } from "../../src/actors/cluster/watches.js";
import { resolveGatewayOptions } from "../../src/gateway/options.js";
import { Routes } from "../../src/gateway/routes.js";
import { expose } from "../../src/gateway.js";
import { chat, chatGateway, connect, startChats } from "./stage.js";

it("watches an actor once for all its readers", async () => {
  await using app = await startChats();
  using add = vi.spyOn(Watches.prototype, "add");
  const gateway = chatGateway(app);
  await connect(gateway, "ann").ref("chat", "all/1", { create: true }).ready;
  await Promise.all(
    ["bob", "cat", "dan"].map((user) => connect(gateway, user).ref("chat", "all/1", { create: true }).ready),
  );
  expect(add).toHaveBeenCalledTimes(1);
});

it("keeps a feed for ten seconds after its last reader", async () => {
  await using app = await startChats();
  const kinds = [expose(chat, { allow: () => true })];
  const routes = new Routes(app.node, resolveGatewayOptions({ authenticate: () => null, kinds }));
  const feed = routes.feedOf(routes.kinds.get("chat") as never, "all/1");
  const reader = (): void => {};
  feed.join(reader, { create: false, runs: [] });
  expect(feed.tick(app.node.clock.now() + 60_000)).toBe(true);
  const nowMs = app.node.clock.now();
  feed.leave(reader);
  expect([feed.tick(nowMs + 9_000), feed.tick(app.node.clock.now() + 10_000)]).toEqual([true, false]);
});
