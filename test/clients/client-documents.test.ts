/** A client gets the document that all children share, and none that is made for each child. */
import { expect, test } from "vitest";
import { createClient } from "../../src/index.js";
import { stage } from "../machine-nodes/stage.js";

test("the function of synchronize is called only for children, and a shared document reaches clients", async () => {
  const { world, add } = stage();
  const shop = add("shop", { children: [{ id: "stock" }] });
  const stock = add("shop.stock");
  const client = world.client("cli", (here) => createClient({ root: "shop", name: "cli", ...here }));
  const received: unknown[] = [];
  client.on("sync.received", ({ document }) => void received.push(document));
  const asked: string[] = [];
  shop.synchronize((id) => asked.push(id) && `for ${id}`);
  void client.ready();
  await world.run(20_000);
  expect([asked, stock.synced?.document, received]).toEqual([["stock"], "for stock", []]);

  shop.synchronize("for all");
  const gateway = world.client("gateway", (here) => createClient({ root: "shop", name: "gateway", ...here }));
  gateway.on("sync.received", ({ document }) => void received.push(document));
  void gateway.ready();
  await world.run(1_000);
  expect(received).toContain("for all");
});
