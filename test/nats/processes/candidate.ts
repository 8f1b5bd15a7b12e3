/** A process that stands ready to be the root of a tree: `candidate.js URL ID`. Tells when it leads. */
import { createNode, elect } from "fractal-tree";
import { connectNats, jetStreamLog } from "fractal-tree/nats";
import { hosting } from "fractal-tree/services";

process.on("disconnect", () => process.exit());

const [url = "", id = ""] = process.argv.slice(2);
const transport = await connectNats({ servers: url, tree: "t" });
for await (const term of elect("shop", { log: jetStreamLog(transport, { silenceMs: 1_000 }), id })) {
  await using shop = createNode({ path: "shop", transport, ...hosting(term) });
  await shop.start();
  process.send?.(term.number);
  await shop.ended;
}
