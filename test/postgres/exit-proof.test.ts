/** What a process can prove about a killed replica on its machine, and what follows from that. */
import { once } from "node:events";
import { startApp } from "fractal-tree/app";
import { Pool } from "pg";
import { describe, expect, it, onTestFinished } from "vitest";
import { exitStateOf, processFingerprint } from "../../src/processes/exit-proof.js";
import { startPgBouncer } from "../support/servers/pgbouncer.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";
import { isRunning, runProgram } from "../processes/processes.js";
import { watchdogOf } from "../support/watchdog.js";

function ownWith(fields: object): string {
  return JSON.stringify({ ...(JSON.parse(processFingerprint() ?? "") as object), ...fields });
}

describe.skipIf(processFingerprint() === null)("the proof of an exit", () => {
  it.each([
    ["a process that runs", {}, "unknown"],
    ["a process whose id another one has now", { started: "1" }, "exited"],
    ["another machine, container or user", { started: "1", scope: "other" }, "unknown"],
    ["a clone of this machine", { started: "1", bootedAtMs: 0 }, "unknown"],
    ["a fingerprint without an id", { pid: null }, "unknown"],
  ])("for %s", async (_, fields, state) => {
    expect(await exitStateOf(ownWith(fields))).toBe(state);
  });

  it("waits for the stopped watchdog of a child process", async () => {
    await using postgres = await startPostgres(await findPostgres());
    const { child, output } = runProgram("singleton-replica.mjs", postgres.connectionString);
    await expect.poll(output).toContain("ready");
    await expect.poll(output).toContain("pid programBelowProcess");
    const pidOf = (name: string): number => Number(new RegExp(`pid ${name} (\\d+)`).exec(output())?.[1]);
    const admin = new Pool({ connectionString: postgres.connectionString });
    const { rows } = await admin.query<{ fingerprint: string }>("select fingerprint from fractal_tree.replicas");
    await admin.end();
    const state = (): Promise<string> => exitStateOf(rows[0]?.fingerprint ?? "");
    const [own, nested] = [watchdogOf(child.pid as number), watchdogOf(pidOf("process"))];
    onTestFinished(() => void (isRunning(nested) && process.kill(nested, "SIGCONT")));
    process.kill(nested, "SIGSTOP");
    process.kill(pidOf("process"), "SIGSTOP");
    child.kill("SIGKILL");
    process.kill(pidOf("ordinary"), "SIGKILL");
    await expect.poll(() => isRunning(own)).toBe(false);
    expect([await state(), isRunning(pidOf("programBelowProcess"))]).toEqual(["exiting", true]);
    process.kill(nested, "SIGCONT");
    await expect.poll(state).toBe("exited");
  });

  it.each(["is current", "has expired"])("frees a lock and a run behind PgBouncer when the row %s", async (row) => {
    await using postgres = await startPostgres(await findPostgres());
    await using pooler = await startPgBouncer(postgres);
    const address = { storage: pooler.connectionString, listenUrl: postgres.connectionString };
    const options = { name: "shop", ...address, failoverMs: 3_600_000 };
    const { child, output } = runProgram("holding-replica.mjs", JSON.stringify(options));
    await expect.poll(output).toContain("holding");
    child.kill("SIGKILL");
    await once(child, "exit");
    const admin = new Pool({ connectionString: postgres.connectionString });
    if (row === "has expired") await admin.query("update fractal_tree.replicas set renewed_at = now() - 2 * lease");
    await admin.end();
    let steps = 0;
    await using app = await startApp({ ...options, workflows: { executors: { pack: () => ++steps } } });
    await using lock = await app.locks.acquire("till");
    expect(lock.isHeld).toBe(true);
    await expect.poll(() => steps).toBe(1);
  });
});
