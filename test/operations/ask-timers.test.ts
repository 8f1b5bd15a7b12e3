/** The dashboard and `explain` show the timer of an ask as its timeout. */
import { expect, it } from "vitest";
import { createMachine, setup } from "xstate";
import { actorKind } from "../../src/app.js";
import { ask } from "../../src/index.js";
import { Observer } from "../../src/operations/observe/observer.js";
import { testApp } from "../../src/testing/index.js";

const stock = actorKind("stock", createMachine({ on: { count: { actions: () => {} } } }));
const input = { id: "s", create: {}, event: { type: "count" } };
const machine = setup({ actors: { count: ask("stock") } }).createMachine({
  initial: "asking",
  states: {
    asking: {
      invoke: [
        { src: "count", input: { ...input, timeoutMs: 10_000 }, onError: "failed" },
        { src: "count", input },
      ],
    },
    failed: {},
  },
});

it("names the timeouts of a node's machine and of a durable actor", async () => {
  const order = actorKind("order", machine);
  const parts = { root: { children: [{ id: "till", machine }] } };
  await using app = await testApp({ name: "shop", actors: [stock, order], parts });
  await app.actors.of(order).create("o");
  const observer = new Observer(app.node);
  const timers = [{ event: "timeout: count in asking" }, { event: "timeout of an ask" }];
  expect(await observer.read("machine", { path: "shop.till" }, { payloads: false })).toMatchObject({ timers });
  expect(await observer.read("actor", { kind: "order", id: "o" }, { payloads: false })).toMatchObject({ timers });
});
