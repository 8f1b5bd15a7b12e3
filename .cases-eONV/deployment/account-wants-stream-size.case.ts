// On an account that requires a size for every stream, as hosted NATS does, a candidate leads, or is told which option gives the size.
import { writeFileSync } from "node:fs";
import { elect } from "fractal-tree";
import { connectNats, jetStreamLog } from "fractal-tree/nats";
import { scratchFolder, verdict, within } from "./kit.js";
import { freePort, natsServer } from "./nats.js";
const [port, dir] = [await freePort(), scratchFolder()];
writeFileSync(
  `${dir}/nats.conf`,
  `jetstream { store_dir: "${dir}" }
accounts { SHOP { users: [{ user: shop, password: secret }], jetstream { max_file: 1GB, max_mem: 0, max_bytes_required: true } } }`,
);
await natsServer(port, ["-c", `${dir}/nats.conf`]);
const transport = await connectNats({ servers: `nats://shop:secret@127.0.0.1:${port}`, tree: "shop" });
const outcome = await within(
  30_000,
  elect("billing", { log: jetStreamLog(transport) })
    .next()
    .then(() => "leads", String),
);
verdict(outcome === "leads" || /[a-z]Bytes|[bB]ytesMax|jetStreamLog/.test(outcome), outcome);
