// While there is no root, a last argument { timeoutMs } ends the wait of every call of the task board, as it does for create and for the store.
import { createClient, createNode, memoryLog, memoryTransport } from "fractal-tree";
import { hosting, stores, tasks } from "fractal-tree/services";
import { verdict, within } from "./kit.js";

const transport = memoryTransport();
const shop = createNode({ path: "shop", transport, ...hosting(memoryLog()) });
await shop.start();
const api = createClient({ root: "shop", name: "api", transport });
const board: any = tasks(api);
await board.create({ type: "email", id: "mail-1" });
await shop.stop();

const wait = { timeoutMs: 300 };
const calls: Record<string, () => Promise<unknown>> = {
  "store.get": () => stores(api).get("key", wait),
  create: () => board.create({ type: "email" }, wait),
  explain: () => board.explain("mail-1", wait),
  redrive: () => board.redrive("mail-1", wait),
  stats: () => board.stats(wait),
};
const ends = await Promise.all(
  Object.entries(calls).map(async ([name, call]) => [
    name,
    await within(
      6_000,
      call().then(
        () => "answered",
        () => "ended",
      ),
    ),
  ]),
);
verdict(
  ends.every(([, end]) => end !== "late"),
  Object.fromEntries(ends),
);
