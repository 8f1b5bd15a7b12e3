// What is kept of a task's failure says why it failed, also if the reason is the error's cause, as with fetch, or a plain object was thrown.
import { createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting, tasks } from "fractal-tree/services";
import { verdict } from "./kit.js";
const node = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
await node.start();
const board = tasks(node);
await board.work({
  wrapped: () => Promise.reject(new TypeError("fetch failed", { cause: new Error("certificate has expired") })),
  plain: () => Promise.reject({ status: 402, error: "card_declined" }),
});
const lost: unknown[] = [];
for (const [type, reason] of [
  ["wrapped", "certificate has expired"],
  ["plain", "card_declined"],
] as const) {
  const { id, result } = await board.create({ type, attempts: 1 });
  await result.catch(String);
  const told = await board.explain(id);
  if (!JSON.stringify(told).includes(reason)) lost.push({ reason, kept: told.failures[0]?.message });
}
verdict(lost.length === 0, lost);
