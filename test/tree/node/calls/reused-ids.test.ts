/** One `commandId` for several calls. */
import { expect, it } from "vitest";
import type { Node } from "../../../../src/index.js";
import { stage } from "../../../machine-nodes/stage.js";

it.each(["shop", "shop.orders"])(
  "rejects an id that %s has used for another operation at that target",
  async (from) => {
    const { world, add, settled } = stage();
    const ran: string[] = [];
    const commands = { reserve: () => ran.push("reserve"), charge: () => ran.push("charge") };
    const nodes = Object.fromEntries(
      ["shop", "shop.orders", "shop.stock", "shop.bank"].map((path) => [path, add(path, { commands })]),
    );
    await world.run(3_000);
    const call = (path: string, name: string) =>
      settled((nodes[from] as Node).call(path, name, null, { commandId: "o-1" }));
    expect([await call("shop.stock", "reserve"), await call("shop.stock", "reserve")]).toEqual([1, 1]);
    await expect(call("shop.stock", "charge")).rejects.toThrow(/commandId must be .* reserve to shop\.stock/);
    await call("shop.bank", "charge");
    expect(ran).toEqual(["reserve", "charge"]);
  },
);
