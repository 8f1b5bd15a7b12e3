// Decisions that fit into a record never cut the link between a leaf node and its hub, which all other programs there share (needs nats-server 2.11.16, 2.12.7, 2.14 or newer).
import { readFileSync, writeFileSync } from "node:fs";
import { elect } from "fractal-tree";
import { connectNats, jetStreamLog } from "fractal-tree/nats";
import { scratchFolder, sleep, verdict, within } from "./kit.js";
import { freePort, natsServer } from "./nats.js";
const [hubPort, linkPort, leafPort, dir] = [await freePort(), await freePort(), await freePort(), scratchFolder()];
const accounts = (more: string) => `accounts { SHOP { users: [{ user: shop, password: secret }], ${more} } }`;
writeFileSync(
  `${dir}/hub.conf`,
  `jetstream { store_dir: "${dir}", domain: hub }\n${accounts("jetstream: enabled")}\nleafnodes { listen: "127.0.0.1:${linkPort}" }`,
);
writeFileSync(
  `${dir}/leaf.conf`,
  `default_js_domain { SHOP: hub }\n${accounts("")}\nleafnodes { remotes: [{ url: "nats://shop:secret@127.0.0.1:${linkPort}", account: SHOP }] }`,
);
await natsServer(hubPort, ["-c", `${dir}/hub.conf`]);
await natsServer(leafPort, ["-c", `${dir}/leaf.conf`, "-l", `${dir}/leaf.log`]);
await sleep(2_000);
const transport = await connectNats({ servers: `nats://shop:secret@127.0.0.1:${leafPort}`, tree: "shop" });
const { value: term } = await elect("shop", { log: jetStreamLog(transport), snapshotEvery: 4 }).next();
const cuts = () =>
  readFileSync(`${dir}/leaf.log`, "utf8")
    .split("\n")
    .filter((line) => /maximum payload/i.test(line));
let decided = 0;
for (; decided < 20 && cuts().length === 0; decided++) {
  const change = { table: "pages", key: `page-${decided % 2}`, value: String(decided).padEnd(900_000, "x") };
  if ((await within(10_000, term!.decide(() => ({ changes: [change], result: true })).catch(String))) !== true) break;
}
verdict(decided === 20 && cuts().length === 0, { decided, of: 20, leafSays: cuts()[0]?.replace(/.*lid:\d+ - /, "") });
