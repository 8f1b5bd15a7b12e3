// When one connection reaches a lagging standby (an address that leads to several servers), the primary keeps every acknowledged event of an actor.
import { execFileSync } from "node:child_process";
import { chmodSync, readdirSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { createNode, memoryTransport } from "fractal-tree";
import { actorKind, actors, postgresActors } from "fractal-tree/actors";
import { assign, createMachine } from "xstate";
import { freePort, scratchFolder, sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const bin = process.env.POSTGRES_BIN ?? `/usr/lib/postgresql/${readdirSync("/usr/lib/postgresql").at(-1)}/bin`;
function run(program: string, ...args: string[]): void {
  const line = [...(process.getuid?.() === 0 ? ["runuser", "-u", "nobody", "--"] : []), `${bin}/${program}`, ...args];
  execFileSync(line[0] as string, line.slice(1), { stdio: "ignore", cwd: "/" });
}
let hasStandby = false;
process.on("exit", () => hasStandby && run("pg_ctl", "-D", `${folder}/standby`, "-w", "-m", "immediate", "stop"));
const folder = scratchFolder();
chmodSync(folder, 0o777);
const primary = await postgresServer();
const [port, standbyPort] = [await freePort(), await freePort()];
const open: Socket[] = [];
let toStandby = 0;
createServer((client) => {
  const upstream = connect(toStandby-- > 0 ? standbyPort : primary.port, "127.0.0.1");
  for (const socket of [client, upstream]) socket.on("error", () => {});
  client.pipe(upstream).pipe(client);
  open.push(client);
}).listen(port, "127.0.0.1");

const pay = { actions: assign({ payments: ({ context }: any) => context.payments + 1 }) };
const account = actorKind("account", createMachine({ context: { payments: 0 }, on: { pay } }), { idleMs: 50 });
const bank = createNode({ path: "bank", transport: memoryTransport() });
await bank.start();
await actors(bank).host([account], {
  state: postgresActors({ connectionString: `postgresql://postgres@127.0.0.1:${port}/postgres`, shards: 1 }),
  leaseMs: 600_000,
});
const accounts = actors(bank).of(account);
await accounts.create("ada");

run(
  "pg_basebackup",
  "-h",
  "127.0.0.1",
  "-p",
  String(primary.port),
  "-U",
  "postgres",
  "-D",
  `${folder}/standby`,
  "-R",
  "-c",
  "fast",
  "--no-sync",
);
run(
  "pg_ctl",
  "-D",
  `${folder}/standby`,
  "-w",
  "-o",
  `-p ${standbyPort} -h 127.0.0.1 -k ${folder} -c recovery_min_apply_delay=10min`,
  "start",
);
hasStandby = true;
for (let at = 0; at < 5; at++) await accounts.send("ada", { type: "pay" });
await sleep(3_000); // the actor falls asleep

for (const client of open.splice(0)) client.destroy();
await sleep(1_000);
toStandby = 1;
const { context } = await accounts.send("ada", { type: "pay" }, { timeoutMs: 40_000 });
verdict(context.payments === 6, { payments: context.payments, acknowledged: 6 });
