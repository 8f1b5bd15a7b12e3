// With the permissions that natsPermissions() gives, a leader goes on deciding past a few megabytes on a server that uses the second form of flow-control subjects (needs nats-server 2.14 or newer).
import { writeFileSync } from "node:fs";
import { elect } from "fractal-tree";
import { connectNats, formatNatsPermissions, jetStreamLog, natsPermissions } from "fractal-tree/nats";
import { scratchFolder, verdict, within } from "./kit.js";
import { freePort, natsServer } from "./nats.js";
const [port, dir] = [await freePort(), scratchFolder()];
const permissions = formatNatsPermissions(natsPermissions("shop", { tree: "shop", logs: ["shop"] }));
writeFileSync(
  `${dir}/nats.conf`,
  `feature_flags { js_ack_fc_v2: true }
jetstream { store_dir: "${dir}" }
authorization { timeout: 30, users: [{ user: root, password: secret, ${permissions} }] }`,
);
await natsServer(port, ["-c", `${dir}/nats.conf`]);
const refused: string[] = [];
const transport = await connectNats({
  servers: `nats://root:secret@127.0.0.1:${port}`,
  tree: "shop",
  onError: (error) => refused.push(error.message),
});
const { value: term } = await elect("shop", { log: jetStreamLog(transport) }).next();
let decided = 0;
for (; decided < 60; decided++) {
  const change = { table: "pages", key: "home", value: String(decided).padEnd(100_000, "x") };
  if ((await within(15_000, term!.decide(() => ({ changes: [change], result: true })).catch(String))) !== true) break;
}
verdict(decided === 60 && refused.length === 0, { decided, of: 60, refused: refused[0] });
