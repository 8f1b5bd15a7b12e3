import { expect, expectTypeOf, test } from "vitest";
import { type Store, stores } from "../../src/services.js";
import { hostedTree } from "./kit.js";

interface Shop {
  "shop/open": boolean;
  [key: `stock/${string}`]: number;
}

test("a typed store checks keys and values, and is the untyped store at run time", async () => {
  const { world, a } = await hostedTree();
  const store = stores<Shop>(a);
  await world.settle(store.put("stock/A1", 10));
  await world.settle(store.put("stock/A2", 20));
  const entry = await world.settle(store.get("stock/A1"));
  const { entries } = await world.settle(store.list("stock/", { after: "stock/A1" }));
  expectTypeOf(entry?.value).toEqualTypeOf<number | undefined>();
  expectTypeOf(entries[0]?.value).toEqualTypeOf<number | undefined>();
  expectTypeOf<ReturnType<typeof stores>>().toEqualTypeOf<Store>();
  expect([entry?.value, entries.map(({ value }) => value)]).toEqual([10, [20]]);
  expect(store).toBe(stores(a));

  // @ts-expect-error the value of this key is a boolean
  void (() => store.put("shop/open", 1));
  // @ts-expect-error there is no such key
  void (() => store.get("stok/A1"));
});
