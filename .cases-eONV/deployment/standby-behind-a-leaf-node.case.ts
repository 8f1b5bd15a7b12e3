// A standby that reaches JetStream through a leaf node outlasts a restart of the hub, as it does without the leaf node, and leads when the leader resigns.
import { once } from "node:events";
import { writeFileSync } from "node:fs";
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
const hub = await natsServer(hubPort, ["-c", `${dir}/hub.conf`]);
await natsServer(leafPort, ["-c", `${dir}/leaf.conf`]);
const logAt = async (port: number) =>
  jetStreamLog(await connectNats({ servers: `nats://shop:secret@127.0.0.1:${port}`, tree: "shop" }));
const leader = elect("billing", { log: await logAt(hubPort) });
await leader.next();
const standby = elect("billing", { log: await logAt(leafPort) });
const outcome = standby.next().then(() => "leads", String);
await sleep(2_000);
const before = standby.leader !== null;
hub.kill("SIGKILL");
await once(hub, "exit");
await sleep(5_000);
await natsServer(hubPort, ["-c", `${dir}/hub.conf`]);
await sleep(3_000);
await leader.close();
const after = await within(25_000, outcome);
verdict(after === "leads", { sawTheLeader: before, after });
