/**
 * Rolling deploys with real processes: a client calls a pool of four, none of its calls idempotent. In each deploy every member
 * is replaced as Kubernetes does it: the new process becomes ready, then the old one gets SIGTERM.
 *
 * With a direct pool, the root is also killed twice: once as an old member gets SIGTERM, and once as a new member starts.
 */
import { type ChildProcess, fork } from "node:child_process";
import { join } from "node:path";
import { setTimeout as after } from "node:timers/promises";
import { startNatsServer } from "../../support/servers/nats-server.js";
import type { EndedCall, Role } from "./program.js";

export interface DeploysOptions extends Pick<Role, "callsPerSecond" | "direct" | "patienceMs"> {
  /** Folder of the compiled programs. */
  readonly programs: string;
  readonly deploys: number;
  /** How long calls are measured before the first deploy, after as long a warming up, milliseconds. */
  readonly calmMs: number;
}

export interface DeploysResult {
  readonly calls: number;
  readonly replaced: number;
  readonly rootsKilled: number;
  /** Calls that did not complete, or that no member ran. */
  readonly lost: number;
  readonly unknown: number;
  readonly runTwice: number;
  /** Of the first few that were lost. */
  readonly errors: readonly string[];
  readonly p99Ms: { readonly calm: number; readonly deploying: number };
}

const MEMBERS = 4;
/** Time from the kill of a root until the next one is launched, milliseconds. */
const ROOT_ABSENT_MS = 1_000;

export async function runDeploys({ programs, deploys, calmMs, ...load }: DeploysOptions): Promise<DeploysResult> {
  await using server = await startNatsServer();
  const all: ChildProcess[] = [];
  using _ = { [Symbol.dispose]: () => all.forEach((child) => child.kill("SIGKILL")) };
  const start = async (role: Role["role"]): Promise<ChildProcess> => {
    const input = JSON.stringify({ role, servers: server.url, ...load } satisfies Role);
    const child = fork(join(programs, "test/chaos/deploys/program.js"), [input], { execArgv: [] });
    all.push(child);
    await nextMessage(child);
    return child;
  };
  let root = start("root");
  await root;
  let rootsKilled = 0;
  const killRoot = async (): Promise<void> => {
    (await root).kill("SIGKILL");
    rootsKilled++;
    root = after(ROOT_ABSENT_MS).then(() => start("root"));
  };
  const isDue = (share: number): boolean =>
    load.direct === true && ran.length === Math.floor(share * deploys * MEMBERS);
  const members = await Promise.all(Array.from({ length: MEMBERS }, () => start("member")));
  const gateway = await start("gateway");
  const warming = await after(calmMs).then(() => callsOf(gateway, "more"));
  const calm = await after(calmMs).then(() => callsOf(gateway, "more"));
  const ran: number[][] = [];
  while (ran.length < deploys * MEMBERS) {
    if (isDue(2 / 3)) await killRoot();
    members.push(await start("member"));
    if (isDue(1 / 3)) await killRoot();
    ran.push(await stop(members.shift() as ChildProcess));
  }
  await root;
  const deploying = await callsOf(gateway, "last");
  const runs = [...ran, ...(await Promise.all(members.map(stop)))].flat();
  const p99Ms = { calm: p99Of(calm), deploying: p99Of(deploying) };
  return { ...compare([...warming, ...calm, ...deploying], runs), replaced: ran.length, rootsKilled, p99Ms };
}

function compare(
  calls: readonly EndedCall[],
  runs: readonly number[],
): Omit<DeploysResult, "replaced" | "rootsKilled" | "p99Ms"> {
  const ran = new Set(runs);
  const lost = calls.filter(({ n, status }) => status !== "completed" || !ran.has(n));
  return {
    calls: calls.length,
    lost: lost.length,
    unknown: lost.filter(({ status }) => status === "unknown").length,
    runTwice: runs.length - ran.size,
    errors: lost.slice(0, 5).map(({ n, status, message }) => `call ${n}: ${status} ${message}`),
  };
}

function p99Of(calls: readonly EndedCall[]): number {
  return Float64Array.from(calls, ({ durationMs }) => durationMs).toSorted()[Math.floor(0.99 * calls.length)] ?? 0;
}

function callsOf(gateway: ChildProcess, which: "more" | "last"): Promise<EndedCall[]> {
  gateway.send(which);
  return nextMessage(gateway);
}

function stop(member: ChildProcess): Promise<number[]> {
  member.kill("SIGTERM");
  return nextMessage(member);
}

function nextMessage<Message>(child: ChildProcess): Promise<Message> {
  return new Promise((resolve, reject) => {
    const gone = (): void => reject(new Error(`${child.spawnargs.at(-1)} ended without an answer`));
    if (child.connected) child.once("message", (message) => resolve(message as Message)).once("close", gone);
    else gone();
  });
}
