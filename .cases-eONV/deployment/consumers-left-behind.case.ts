// One process that stands for a log, resigns and stands again never needs more than one consumer: an account that allows five is enough for eight rounds.
import { writeFileSync } from "node:fs";
import { elect } from "fractal-tree";
import { connectNats, jetStreamLog } from "fractal-tree/nats";
import { scratchFolder, verdict } from "./kit.js";
import { freePort, natsServer } from "./nats.js";
const [port, dir] = [await freePort(), scratchFolder()];
writeFileSync(
  `${dir}/nats.conf`,
  `jetstream { store_dir: "${dir}" }
accounts { SHOP { users: [{ user: shop, password: secret }], jetstream { max_consumers: 5 } } }`,
);
await natsServer(port, ["-c", `${dir}/nats.conf`]);
const log = jetStreamLog(await connectNats({ servers: `nats://shop:secret@127.0.0.1:${port}`, tree: "shop" }));
let rounds = 0;
try {
  for (; rounds < 8; rounds++) for await (const _term of elect("billing", { log })) break;
} catch (error) {
  verdict(false, { rounds, error: String(error) });
}
verdict(true, { rounds });
