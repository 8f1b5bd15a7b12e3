/**
 * Durable actors on four real host processes under load, while hosts and the root are killed, frozen and replaced, and
 * the servers crash. Bursts pass through one actor, and PostgreSQL fails over to a replica that lags. At the end every
 * event, message and timer must have been applied once, except for what the database lost (see `check.ts`).
 *
 * Every wait has a limit, so a run always ends with a verdict. A wait that reaches its limit fails the run.
 */
import { setTimeout as after } from "node:timers/promises";
import { seededRandom } from "fractal-tree/testing";
import { Fleet } from "./fleet.js";
import type { Accounts, GatewayOptions } from "./gateway.js";
import { type ActorEngine, startServers } from "./servers.js";

const FAULTS = [
  "burst",
  "promoteReplica",
  "rollingDeploy",
  "killHost",
  "freezeHost",
  "killRoot",
  "freezeRoot",
  "crashNats",
  "crashPostgres",
] as const;
type Fault = (typeof FAULTS)[number];
const POSTGRES_FAULTS: ReadonlySet<Fault> = new Set(["crashPostgres", "promoteReplica"]);

export interface ActorChaosOptions extends GatewayOptions {
  readonly engine: ActorEngine;
  /** Folder of the compiled programs. */
  readonly programs: string;
  readonly seed: number;
  /** How long there are faults, in milliseconds. Each kind of fault happens once in any case. */
  readonly forMs: number;
  readonly tell?: (line: string) => void;
}

/** The counts are missing if the gateway did not report them. */
export interface ActorChaosResult extends Partial<Accounts> {
  readonly ok: boolean;
  readonly errors: readonly string[];
  readonly faults: Readonly<Partial<Record<Fault, number>>>;
}

export async function runActorChaos(options: ActorChaosOptions): Promise<ActorChaosResult> {
  const random = seededRandom(options.seed);
  await using servers = await startServers(options.engine, random);
  using fleet = new Fleet({ ...options, servers, random });
  const faults: Partial<Record<Fault, number>> = {};
  const failed = (error: unknown): void => fleet.failed(error);
  let accounts: Accounts | void = undefined;
  if (await fleet.start().then(() => true, failed)) {
    await injectFaults(fleet, { ...options, random }, faults).catch(failed);
    options.tell?.("the faults have ended; counting");
    accounts = await fleet.finish().catch(failed);
  }
  const errors = [...fleet.errors, ...(accounts?.errors ?? [])];
  const ok = accounts !== undefined && accounts.violations.length + errors.length === 0;
  return { ok, ...accounts, errors, faults };
}

/** Stops early once the run has failed. */
async function injectFaults(
  fleet: Fleet,
  { engine, forMs, tell, random }: ActorChaosOptions & { readonly random: () => number },
  counts: Partial<Record<Fault, number>>,
): Promise<void> {
  const faults = FAULTS.filter((fault) => !POSTGRES_FAULTS.has(fault) || engine === "postgres");
  const startedMs = performance.now();
  const elapsedMs = (): number => performance.now() - startedMs;
  for (let count = 0; fleet.errors.length === 0 && (count < faults.length || elapsedMs() < forMs); count++) {
    const fault = (faults[count] ?? faults[Math.floor(random() * faults.length)]) as Fault;
    await after(random() * 2_000);
    tell?.(`${Math.round(elapsedMs() / 1_000)} s: ${fault}`);
    counts[fault] = (counts[fault] ?? 0) + 1;
    await fleet[fault]();
  }
  await fleet.recovered();
}
