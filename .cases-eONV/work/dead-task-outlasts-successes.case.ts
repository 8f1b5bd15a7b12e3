// With the default options, a task that died a moment ago can still be found and tried again, however many other tasks have succeeded since.
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting, tasks } from "fractal-tree/services";
import { verdict } from "./kit.js";

const shop = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
await shop.start();
const board = tasks(shop);
await board.work(
  { invoice: () => Promise.reject(new Error("no such customer")), newsletter: () => null },
  { slots: 500 },
);

await (await board.create({ type: "invoice", id: "invoice-7", attempts: 1 })).result.catch(() => {});
const deadBefore = (await board.list({ state: "dead" })).length;
for (let batch = 0; batch < 21; batch++) {
  await Promise.all(Array.from({ length: 500 }, async () => (await board.create({ type: "newsletter" })).result));
}
const deadAfter = (await board.list({ state: "dead" })).length;
const redrive = await board.redrive("invoice-7").then(
  () => "done",
  (error) => error.reason ?? error.code,
);
verdict(deadAfter === 1 && redrive === "done", { deadBefore, deadAfter, redrive });
