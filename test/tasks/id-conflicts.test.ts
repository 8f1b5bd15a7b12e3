/** An id or idempotency key that belongs to a task of another type. */
import { expect, test } from "vitest";
import { operation } from "../../src/index.js";
import { task, tasks } from "../../src/services.js";
import { hostedTree } from "../coordination/kit.js";

test.for([{ id: "order-7" }, { idempotencyKey: "order-7" }])(
  "with %j of another type, create rejects",
  async (same) => {
    const { world, shop, a } = await hostedTree();
    const web = world.node({ path: "shop.web" });
    await world.up(web);
    await world.settle(tasks(a).work({ ship: () => "parcel" }));
    const { id, result } = await world.settle(tasks(shop).create({ type: "ship", ...same }));
    const conflict = { code: "ID_CONFLICT", id, existing: "ship", requested: "refund" };
    expect(await world.failure(tasks(web).create({ type: "refund", ...same }))).toMatchObject(conflict);
    expect(await world.failure(tasks(web).result(task("refund", operation()), id))).toMatchObject(conflict);
    expect(await world.settle(result)).toBe("parcel");
  },
);

test("a repeated create runs nothing after a bound has deleted its task, and its result says why it is gone", async () => {
  const { world, shop, a } = await hostedTree({ tasks: { endedMax: 1 } });
  const shipped: string[] = [];
  await world.settle(tasks(a).work({ ship: ({ id }) => void shipped.push(id) }));
  const create = (id: string) => world.settle(tasks(shop).create({ type: "ship", id }));
  for (const id of ["order-7", "order-8"]) await world.settle((await create(id)).result);
  const { isNew, result } = await create("order-7");
  const gone = { reason: "UNKNOWN_TASK", message: expect.stringContaining("only its id") };
  expect([isNew, await world.failure(result), shipped]).toMatchObject([false, gone, ["order-7", "order-8"]]);
});

test("versions of one type share an id", async () => {
  const { world, shop, a } = await hostedTree();
  await world.settle(tasks(a).work({ ship: () => "parcel" }));
  await world.settle(tasks(shop).create({ type: "ship", id: "order-7" }));
  const { result } = await world.settle(tasks(shop).create({ type: "ship@2", id: "order-7" }));
  expect(await world.settle(result)).toBe("parcel");
  expect(await world.settle(tasks(shop).result(task("ship@3", operation()), "order-7"))).toBe("parcel");
});
