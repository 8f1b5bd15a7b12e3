// `npm run demo` has two acts. In the first (tree.ts), a supervisor restarts a child process that is killed.
// The second runs a billing application, kills it with SIGKILL, starts it again, and counts what it has done.
// It needs no server. With `npm run demo -- --stay`, the application keeps running and serves its dashboard.
// With `--servers URL`, or the variable NATS_URL, the first act runs over NATS.
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { Provider } from "./provider.js";
import { compare, CUSTOMERS, type Entry, EXPECTED } from "./records.js";
import type { Report } from "./replica.js";
import { MONTHS } from "./subscription.js";
import { showTree } from "./tree.js";

const flags = readFlags();
const stays = flags.stay === true;
const servers = flags.servers ?? (process.env["NATS_URL"] || undefined);

const REQUESTS = EXPECTED.filter(({ kind }) => kind !== "subscriptions").length;
const SILENCE_MAX_MS = 30_000;
const TREE_MAX_MS = 120_000;

/** Aborts at Ctrl-C, when the replica ends by itself, and when the work has stalled. */
const ending = new AbortController();
const { signal } = ending;
for (const name of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
  process.on(name, () => {
    process.exitCode = 128 + constants.signals[name];
    ending.abort();
  });

console.log("Act 1: a supervision tree\n");
console.log(
  "The node shop supervises three child processes, and each runs an XState machine. One is killed, three times.\n",
);
const overdue = setTimeout(() => ending.abort(new Error("the tree has not recovered")), TREE_MAX_MS);
try {
  await showTree(say, signal, servers);
  signal.throwIfAborted();
} catch (error) {
  if (process.exitCode === undefined) reportFailure(error);
  process.exit();
}
clearTimeout(overdue);

console.log("\nAct 2: durable actors, tasks and workflows\n");
const stall = setTimeout(() => ending.abort(new Error("the application has stopped working")), SILENCE_MAX_MS).unref();

const provider = new Provider().on("recorded", () => stall.refresh());
const providerUrl = await provider.listen();
const folder = mkdtempSync(join(tmpdir(), "fractal-tree-demo-"));
let replica = startReplica("create");
try {
  await show();
} catch (error) {
  if (process.exitCode === undefined) {
    printCount(provider.records);
    reportFailure(error);
  }
} finally {
  await kill(replica);
  provider.close();
  rmSync(folder, { recursive: true });
}

function readFlags(): { readonly stay?: boolean; readonly servers?: string } {
  try {
    return parseArgs({ options: { stay: { type: "boolean" }, servers: { type: "string" } } }).values;
  } catch (error) {
    console.error(`${(error as Error).message}\nusage: npm run demo -- [--stay] [--servers URL]`);
    return process.exit(2);
  }
}

async function show(): Promise<void> {
  console.log(`${CUSTOMERS.length} subscriptions run as durable actors, stored in a temporary folder.`);
  console.log("Each runs a sign-up saga: take a fee, then activate. Every tenth activation fails, and is refunded.");
  console.log(`The others pay for ${MONTHS} months, with a task for each charge and receipt. A month lasts a second.`);
  console.log("A stand-in for the payment and e-mail provider records every request.\n");
  await once(replica, "message", { signal });
  say(`Process ${replica.pid} has created the subscriptions, and is billing them.`);

  const { customer, month } = await killDuringCharge();
  const halfDone = provider.count("sign-up fees") - provider.count("activations") - provider.count("refunds");
  say(
    `kill -9 ${replica.pid}, after ${provider.records.length} of ${REQUESTS} requests. Half-done sagas: ${halfDone}.`,
  );
  say(`The provider has just charged ${customer} for month ${month}, and the process never got the answer.`);

  replica = startReplica(stays ? "stay" : "continue");
  say(`Process ${replica.pid} starts on the same folder, and continues the timers, tasks and sagas.`);
  const [report] = (await once(replica, "message", { signal })) as [Report];
  while (provider.records.length < REQUESTS) await once(provider, "recorded", { signal });
  clearTimeout(stall);
  say(`Done. Repeated requests, which the provider recognized by their idempotency key: ${provider.repeats}.`);

  const isCorrect = printCount([...report.subscriptions, ...provider.records]);
  console.log(isCorrect ? "Nothing was lost or doubled. The code is in examples/demo." : "The count is WRONG.");
  if (!isCorrect) process.exitCode = 1;
  if (report.dashboardUrl === undefined) return console.log("To explore it in the dashboard: npm run demo -- --stay");
  console.log(`The dashboard is at ${report.dashboardUrl}\nPress Ctrl-C to stop.`);
  await once(replica, "exit", { signal });
  signal.throwIfAborted();
}

function reportFailure(error: unknown): void {
  console.error(`The demo failed: ${String(signal.aborted ? signal.reason : error)}`);
  process.exitCode = 1;
}

function startReplica(mode: "create" | "continue" | "stay"): ChildProcess {
  // Detached, so that Ctrl-C reaches only this process, which then cleans up.
  const program = fileURLToPath(import.meta.resolve("./replica.js"));
  const child = fork(program, [folder, providerUrl, mode], { detached: true });
  return child.on("exit", () => {
    if (!child.killed) ending.abort(new Error(`process ${child.pid} has ended by itself`));
  });
}

async function kill(child: ChildProcess): Promise<void> {
  if (child.kill("SIGKILL")) await once(child, "exit");
}

/** Picks the worst moment, halfway through the sign-ups: the provider has taken the money, but has not answered yet. */
async function killDuringCharge(): Promise<Entry> {
  let lastCharge: Entry | undefined;
  provider.on("recorded", (entry) => {
    if (lastCharge !== undefined || entry.kind !== "monthly charges") return;
    if (provider.count("sign-up fees") < CUSTOMERS.length / 2) return;
    lastCharge = entry;
    replica.kill("SIGKILL");
  });
  await once(replica, "exit", { signal });
  if (lastCharge === undefined) throw new Error("the replica has ended before the kill");
  return lastCharge;
}

/** Returns whether every expected record was found exactly once. */
function printCount(recorded: readonly Entry[]): boolean {
  const rows = compare(recorded);
  console.log(`\n${formatRow("", ["expected", "found", "lost", "doubled"])}`);
  for (const { kind, expected, found, lost, doubled } of rows)
    console.log(formatRow(kind, [expected, found, lost, doubled]));
  console.log();
  return rows.every(({ lost, doubled }) => lost === 0 && doubled === 0);
}

function formatRow(name: string, cells: readonly (string | number)[]): string {
  return name.padEnd(16) + cells.map((cell) => String(cell).padStart(9)).join("");
}

function say(text: string): void {
  console.log(`${process.uptime().toFixed(1).padStart(5)} s  ${text}`);
}
