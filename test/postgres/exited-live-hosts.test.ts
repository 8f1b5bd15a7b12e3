/** Asks to the actors of a replica whose process exits. */
import { actorKind, liveKind, startApp } from "fractal-tree/app";
import { describe, expect, it } from "vitest";
import { createMachine } from "xstate";
import { processFingerprint } from "../../src/processes/exit-proof.js";
import { runProgram } from "../processes/processes.js";
import { PATIENCE_MS } from "../support/patience.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

const session = liveKind("session", createMachine({}));
const within = { timeoutMs: PATIENCE_MS };
const long = { timeoutMs: 10 * PATIENCE_MS };
const [keep, ping] = [{ type: "keep" }, { type: "ping" }] as never[] as [never, never];

async function startHost(options: object): Promise<ReturnType<typeof runProgram>["child"]> {
  const { child, output } = runProgram("live-host.mjs", JSON.stringify(options));
  await expect.poll(output).toContain("ready");
  return child;
}

describe.skipIf(processFingerprint() === null)("the exit of a replica's process", () => {
  it.each([
    ["root", "is killed"],
    ["standby", "is killed"],
    ["standby", "exits"],
  ])("fails the ask to a live actor when the %s %s", async (role, end) => {
    await using postgres = await startPostgres(await findPostgres());
    const options = { name: "shop", storage: postgres.connectionString };
    const root = role === "root" ? await startHost(options) : null;
    await using app = await startApp({ ...options, logger: "silent" });
    const host = root ?? (await startHost(options));
    const sessions = app.live.of(session);
    const asked = sessions.ask("ann", keep, long).catch((error: unknown) => error);
    expect(await sessions.ask("ann", ping, within)).toBe("pong");

    if (end === "exits") await sessions.send("ann", { type: "exit" }).catch(() => {});
    else host.kill("SIGKILL");
    const message: unknown = expect.stringContaining("has exited before the reply came");
    expect(await asked).toMatchObject({ code: "ASK_FAILED", message });
  });

  it("leaves the ask to a durable actor, which answers from another replica", async () => {
    await using postgres = await startPostgres(await findPostgres());
    const options = { name: "shop", storage: postgres.connectionString };
    await using app = await startApp({ ...options, logger: "silent" });
    const host = await startHost(options);
    const [sessions, orders] = [app.live.of(session), app.actors.of(actorKind("order", createMachine({})))];
    await orders.create("one", undefined, within);
    const ofLive = sessions.ask("ann", keep, long).catch((error: unknown) => error);
    const ofDurable = orders.ask("one", keep, long).catch((error: unknown) => error);
    await Promise.all([sessions.ask("ann", ping, within), orders.ask("one", ping, within)]);

    host.kill("SIGKILL");
    expect(await ofLive).toMatchObject({ code: "ASK_FAILED" });
    await startHost(options);
    await orders.send("one", { type: "release" }, within);
    expect(await ofDurable).toBe("late");
  });
});
