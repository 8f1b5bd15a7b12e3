/** What replicas on PostgreSQL store about a root that has exited, or that they suspect. */
import assert from "node:assert/strict";
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import type { AppOptions } from "../../../src/app.js";
import { queryOnce } from "../../support/servers/postgres-replica.js";
import type { Release } from "../entry-points.js";
import { assertMatches, until, WAIT } from "../expectations.js";
import { loadDump, writeDump } from "../postgres-dumps.js";
import { startShop } from "./stored-app.js";
import type { StoredFormat } from "./stored-formats.js";

const FAILOVER_MS = 20_000;
/** No election after a silence ends within a test, so a check passes only by what is stored. */
const NO_ELECTION = { failoverMs: 600_000 };

async function forkReplica(storage: string, canBeRoot: boolean): Promise<ChildProcess & Disposable> {
  const options = JSON.stringify({ storage, canBeRoot, failoverMs: FAILOVER_MS });
  const child = fork(new URL("../doomed-replica.mjs", import.meta.url), [options], { execArgv: [] });
  await once(child, "message");
  return Object.assign(child, { [Symbol.dispose]: () => void child.kill("SIGKILL") });
}

async function hasProofAndVote(connectionString: string): Promise<boolean> {
  const query = `select from fractal_tree.replicas
    having bool_or(has_exited and fingerprint is not null) and bool_or(rootless_since is not null)`;
  return (await queryOnce({ connectionString }, query)).length === 1;
}

/** The root dies with a task. A replica that cannot be the root proves the exit and votes, and then dies too. */
async function leaveExited(connectionString: string): Promise<void> {
  using root = await forkReplica(connectionString, true);
  using _ = await forkReplica(connectionString, false);
  root.kill("SIGKILL");
  await until(() => hasProofAndVote(connectionString));
}

async function finishExited(api: Release, connectionString: string, options: Partial<AppOptions>): Promise<void> {
  assert.ok(await hasProofAndVote(connectionString));
  await using app = await startShop(api, connectionString, { ...options, tasks: { long: () => "done" } });
  assert.equal(await app.tasks.result("long", WAIT), "done");
  assertMatches(await app.tasks.explain("long"), { interruptions: 1 });
}

/** The root stalls and loses its connections. Its successor resigns while the former root's lease may still be valid. */
async function leaveSuspected(api: Release, connectionString: string): Promise<void> {
  using root = await forkReplica(connectionString, true);
  const [row] = await queryOnce<{ id: string }>({ connectionString }, "select id from fractal_tree.replicas");
  await using successor = await startShop(api, connectionString, { failoverMs: FAILOVER_MS });
  root.kill("SIGSTOP");
  const close = `select pg_terminate_backend(unnest(pids)) from fractal_tree.replicas where id = '${row?.id}'`;
  await queryOnce({ connectionString }, close);
  await successor.tasks.create({ type: "mail", id: "mail" }, WAIT);
}

async function finishSuspected(api: Release, connectionString: string, options: Partial<AppOptions>): Promise<void> {
  await using app = await startShop(api, connectionString, { ...options, tasks: { mail: () => "sent" } });
  assert.equal(await app.tasks.result("mail", WAIT), "sent");
}

function formatsWith(options: Partial<AppOptions>): Readonly<Record<string, StoredFormat>> {
  return {
    exited: {
      write: (_api, folder) => writeDump(folder, leaveExited),
      check: async (api, folder) => finishExited(api, await loadDump(folder), options),
    },
    suspected: {
      write: (api, folder) => writeDump(folder, (database) => leaveSuspected(api, database)),
      check: async (api, folder) => finishSuspected(api, await loadDump(folder), options),
    },
  };
}

/** The keys name the archives in frozen-takeovers. A log of an older wire version is taken over only after a silence. */
export const TAKEOVER_FORMATS = formatsWith({});

/** The same samples, for data of this wire version. */
export const IMMEDIATE_TAKEOVER_FORMATS = formatsWith(NO_ELECTION);
