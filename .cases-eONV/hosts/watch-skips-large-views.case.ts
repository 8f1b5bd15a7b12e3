// A reader that keeps up sees each of 40 quick changes of an actor with a context of 50 kB, since no shard moves and far fewer than 1,024 changes wait.
import { createClient, createNode, memoryTransport } from "fractal-tree";
import { actorKind, actors } from "fractal-tree/actors";
import { createMachine, emit } from "xstate";
import { verdict, within } from "./kit.js";

const book = actorKind(
  "book",
  createMachine({ context: { text: "x".repeat(50_000) }, on: { sell: { actions: emit({ type: "sold" }) } } }),
);
const transport = memoryTransport();
const shop = createNode({ path: "shop", transport });
await shop.start();
await actors(shop).host([book]);
await actors(shop).of(book).create("b-1");

const changes = actors(createClient({ root: "shop", name: "api", transport }))
  .of(book)
  .watch("b-1")
  [Symbol.asyncIterator]();
await changes.next();
let sold = 0;
const reading = (async () => {
  for (let revision = 1; revision < 41;) {
    const { value } = await changes.next();
    sold += value.emitted.length;
    revision = value.revision;
  }
})();
await Promise.all(Array.from({ length: 40 }, () => actors(shop).of(book).send("b-1", { type: "sell" })));
await within(30_000, reading);
verdict(sold === 40, { sold, of: 40 });
