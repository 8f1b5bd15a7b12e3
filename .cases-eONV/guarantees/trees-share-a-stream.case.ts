// Two trees with different names on one NATS server never see each other's stored values, wherever their names have a dash.
import { createNode } from "fractal-tree";
import { connectNats, jetStreamLog } from "fractal-tree/nats";
import { hosting, stores } from "fractal-tree/services";
import { verdict, within } from "./kit.js";
import { jetStreamServer } from "./nats.js";
const { url } = await jetStreamServer();
async function root(namespace: string, tree: string) {
  const transport = await connectNats({ servers: url, namespace, tree });
  const node = createNode({ path: "shop", transport, ...hosting(jetStreamLog(transport)) });
  await node.start();
  return node;
}
const first = await root("acme-eu", "shop");
await stores(first).put("owner", "the first tree");
await first.stop();
// A refusal that says why would do, too.
const seen = await within(
  30_000,
  root("acme", "eu-shop").then(
    async (second) => (await stores(second).get("owner"))?.value ?? null,
    () => null,
  ),
);
verdict(seen === null, { theSecondTreeReads: seen });
