/** All readers of an actor share one subscription, which ends after the last reader has left. */
import { expect, it, vi } from "vitest";
import { Watches } from "../../../src/actors/cluster/watches/watches.js";
import { resolveGatewayOptions } from "../../../src/web/gateway/options.js";
import { Routes } from "../../../src/web/gateway/routes.js";
import { expose } from "../../../src/gateway.js";
import { eventually } from "../../support/eventually.js";
import { chat, chatGateway, connect, say, startChats, tokensOf } from "./stage.js";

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
  const routes = new Routes(app.node, app.actors, resolveGatewayOptions({ authenticate: () => null, kinds }));
  const feed = routes.feedOf(routes.kinds.get("chat") as never, "all/1");
  const reader = (): void => {};
  feed.join(reader, { create: false });
  expect(feed.tick(app.node.clock.now() + 60_000)).toBe(true);
  const nowMs = app.node.clock.now();
  feed.leave(reader);
  expect([feed.tick(nowMs + 9_000), feed.tick(app.node.clock.now() + 10_000)]).toEqual([true, false]);
});

it("bounds the buffers of all actors together, and shortens the largest first", async () => {
  await using app = await startChats();
  const gateway = chatGateway(app, { totalBufferBytesMax: 10_000 });
  const counts = { "all/quiet": 3, "all/loud-1": 30, "all/loud-2": 30 };
  for (const [id, count] of Object.entries(counts)) {
    const ref = connect(gateway, "ann").ref("chat", id, { create: true });
    const tokens = tokensOf(ref);
    await ref.request({ type: "ask" });
    say(id, ...Array.from({ length: count }, String));
    await eventually(() => expect(tokens).toHaveLength(count));
  }
  const [quiet, loud] = ["all/quiet", "all/loud-1"].map((id) => tokensOf(connect(gateway, "bob").ref("chat", id)));
  await eventually(() => expect(quiet?.at(-1)).toMatchObject({ offset: 2, hasGap: false }));
  await eventually(() => expect(loud?.at(-1)).toMatchObject({ offset: 29, hasGap: true }));
});
