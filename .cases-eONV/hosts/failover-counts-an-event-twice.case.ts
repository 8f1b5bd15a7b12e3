// After PostgreSQL has failed over to a replica that lacks the last commit, an event that is repeated under its idempotency key counts once, not twice.
import { execFileSync } from "node:child_process";
import { chmodSync, readdirSync, writeFileSync } from "node:fs";
import { createNode, memoryTransport } from "fractal-tree";
import { actorKind, actors, postgresActors } from "fractal-tree/actors";
import { assign, createMachine } from "xstate";
import { scratchFolder, sleep, verdict } from "./kit.js";
import { postgresServer } from "./postgres.js";

const bin = process.env.POSTGRES_BIN ?? `/usr/lib/postgresql/${readdirSync("/usr/lib/postgresql").at(-1)}/bin`;
function run(program: string, ...args: string[]): void {
  const line = [...(process.getuid?.() === 0 ? ["runuser", "-u", "nobody", "--"] : []), `${bin}/${program}`, ...args];
  execFileSync(line[0] as string, line.slice(1), { stdio: "ignore", cwd: "/" });
}
let isPromoted = false;
process.on("exit", () => isPromoted && run("pg_ctl", "-D", `${folder}/replica`, "-w", "-m", "immediate", "stop"));
const folder = scratchFolder();
chmodSync(folder, 0o777);
const primary = await postgresServer();

const pay = { actions: assign({ cents: ({ context, event }: any) => context.cents + event.cents }) };
const account = actorKind("account", createMachine({ context: { cents: 0 }, on: { pay } }), { idleMs: 600_000 });
const bank = createNode({ path: "bank", transport: memoryTransport() });
await bank.start();
await actors(bank).host([account], {
  state: postgresActors({ connectionString: primary.connectionString, shards: 1 }),
  leaseMs: 600_000,
});
const accounts = actors(bank).of(account);
await accounts.create("ada");

// The replica has everything up to here, and then falls behind.
run(
  "pg_basebackup",
  "-h",
  "127.0.0.1",
  "-p",
  String(primary.port),
  "-U",
  "postgres",
  "-D",
  `${folder}/replica`,
  "-c",
  "fast",
  "--no-sync",
);
writeFileSync(`${folder}/replica/standby.signal`, "");
const payment = () =>
  accounts.send("ada", { type: "pay", cents: 500 }, { idempotencyKey: "payment-1", timeoutMs: 40_000 });
await payment();

primary.stop();
run("pg_ctl", "-D", `${folder}/replica`, "-w", "-o", `-p ${primary.port} -h 127.0.0.1 -k ${folder}`, "start");
isPromoted = true;
run("pg_ctl", "-D", `${folder}/replica`, "-w", "promote");
await sleep(1_000);

// The sender knows that the database may have lost its latest writes, and repeats them.
const { context, isDuplicate } = await payment();
verdict(context.cents === 500, { cents: context.cents, expected: 500, isDuplicate });
