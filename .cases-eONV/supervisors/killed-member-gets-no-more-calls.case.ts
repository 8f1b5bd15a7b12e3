// A pool member on NATS is killed with SIGKILL. As with a plain NATS queue group, almost no later call is lost, also of those that have a key.
import { spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { createNode, pool, poolAt } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { sleep, verdict } from "./kit.js";
import { freePort, natsServer } from "./nats.js";

const port = await freePort();
await natsServer(port);
const servers = `nats://127.0.0.1:${port}`;
writeFileSync(
  "member.mjs",
  `
import { createNode, memberPath } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
const transport = await connectNats({ servers: ${JSON.stringify(servers)}, tree: "acme" });
await createNode({ path: memberPath("shop.orders"), transport, commands: { echo: (value) => value } }).start();
`,
);
const members = [1, 2].map(() => spawn(process.execPath, ["member.mjs"], { stdio: "ignore" }));
process.on("exit", () => members.forEach((member) => member.kill("SIGKILL")));

const shop = createNode({
  path: "shop",
  transport: await connectNats({ servers, tree: "acme" }),
  children: [pool("orders", { membersMin: 2 })],
});
await shop.start();
await poolAt(shop, "shop.orders").untilReady({ timeoutMs: 60_000 });
await sleep(9_000); // the heartbeats have slowed down, as in a service that has run for a while

let failed = 0;
const calls = [];
for (let call = 0; call < 300; call++) {
  if (call === 50) members[0]!.kill("SIGKILL");
  calls.push(shop.call("shop.orders", "echo", call, { key: `customer-${call}` }).catch(() => failed++));
  await sleep(20);
}
await Promise.all(calls);
verdict(failed <= 5, { failed, of: 300 });
