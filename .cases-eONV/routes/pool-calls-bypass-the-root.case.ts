// Calls from a gateway to the members of a direct pool cost the root next to no CPU, and go on while the root is frozen.
import { type ChildProcess, fork } from "node:child_process";
import { createClient } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { freePort, verdict } from "./kit.js";
import { natsServer } from "./nats.js";

const port = await freePort();
await natsServer(port);
const servers = `nats://127.0.0.1:${port}`;

function start(role: string): ChildProcess {
  const child = fork(new URL("./shop-process.mjs", import.meta.url), [role, servers], { execArgv: [] });
  process.on("exit", () => child.kill("SIGKILL"));
  return child.on("exit", (code) => verdict(false, `the ${role} exited with ${code}`));
}
const cpuUsOf = (child: ChildProcess) =>
  new Promise<number>((resolve) => child.once("message", (us) => resolve(Number(us))).send("cpu"));

const [root, ...members] = [start("root"), start("member"), start("member")];
const client = createClient({ root: "shop", name: "gateway", transport: await connectNats({ servers, tree: "acme" }) });
await client.ready({ timeoutMs: 20_000 });
async function load(calls: number): Promise<void> {
  const caller = async () => {
    for (let call = 0; call < calls / 64; call++)
      await client.call("shop.orders", "echo", "x".repeat(200), { timeoutMs: 20_000 });
  };
  await Promise.all(Array.from({ length: 64 }, caller));
}

await load(12_800);
const before = await Promise.all([root, ...members].map(cpuUsOf));
await load(64_000);
const [rootUs = 0, ...memberUs] = (await Promise.all([root, ...members].map(cpuUsOf))).map(
  (us, at) => (us - (before[at] ?? 0)) / 64_000,
);
const membersUs = memberUs.reduce((sum, us) => sum + us);

root.kill("SIGSTOP");
let answered = 0;
for (let call = 0; call < 10; call++)
  await client.call("shop.orders", "echo", call, { timeoutMs: 1_000 }).then(() => answered++, String);
verdict(rootUs < membersUs / 10 && answered === 10, {
  rootUsPerCall: rootUs.toFixed(1),
  membersUsPerCall: membersUs.toFixed(1),
  answeredWhileFrozen: answered,
});
