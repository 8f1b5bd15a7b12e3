/** The devices example: its own test, and two of its servers on PostgreSQL with devices on WebSockets. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, inject, onTestFinished, test } from "vitest";
import { WebSocket } from "ws";
import { findPostgres, startPostgres } from "../support/postgres.js";

const PATIENT = { timeout: 40_000 };

function start(name: string, args: readonly string[], env: NodeJS.ProcessEnv = {}) {
  const file = join(inject("programs"), `examples/devices/${name}.js`);
  const child = spawn(process.execPath, [file, ...args], {
    env: { ...process.env, ...env },
    stdio: ["ignore", "pipe", "inherit"],
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  return child;
}

async function startReplica(connectionString: string) {
  const child = start("server", [], { DATABASE_URL: connectionString, PORT: "0" });
  let output = "";
  child.stdout.on("data", (text: Buffer) => (output += text.toString()));
  await expect.poll(() => output, PATIENT).toContain("listening on");
  const [, host = ""] = /listening on http:\/\/(\S+)/.exec(output) ?? [];
  const read = async (path: string): Promise<unknown> => (await fetch(`http://${host}${path}`)).json();
  return { child, host, read };
}

async function connect(host: string, id: string) {
  const socket = new WebSocket(`ws://${host}/${id}`);
  const closed = new Promise<string>((resolve) => socket.on("close", (_, reason) => resolve(reason.toString())));
  await once(socket, "open");
  return { socket, closed };
}

test("its test under testApp passes", async () => {
  const file = join(import.meta.dirname, "../../examples/devices/grid.test.ts");
  const { stdout } = await promisify(execFile)("npx", ["tsx", "--test", "--test-reporter=tap", file]);
  expect(stdout).toContain("# pass 3");
});

test("a session is billed although the replica with its charger's socket is killed", { timeout: 120_000 }, async () => {
  await using postgres = await startPostgres(await findPostgres());
  const one = await startReplica(postgres.connectionString);
  const two = await startReplica(postgres.connectionString);
  start("device", ["cp-1", `ws://${one.host}`, `ws://${two.host}`]);
  await expect.poll(() => two.read("/chargers"), PATIENT).toMatchObject([{ id: "cp-1", value: { online: "idle" } }]);

  const { status } = await fetch(`http://${two.host}/sessions/s-1?charger=cp-1&wh=3000`, { method: "PUT" });
  expect(status).toBe(202);
  await expect.poll(() => two.read("/sessions/s-1"), PATIENT).toMatchObject({ state: "charging" });
  one.child.kill("SIGKILL");
  await expect.poll(() => two.read("/sessions/s-1"), PATIENT).toEqual({ state: "billed", wh: 3_000, cents: 120 });
});

test("a socket is closed with the reason why its actor has ended", { timeout: 120_000 }, async () => {
  await using postgres = await startPostgres(await findPostgres());
  const one = await startReplica(postgres.connectionString);
  const two = await startReplica(postgres.connectionString);
  const first = await connect(one.host, "cp-1");
  await expect.poll(() => two.read("/chargers"), PATIENT).toHaveLength(1);
  const second = await connect(two.host, "cp-1");
  expect(await first.closed).toBe("replaced");

  const broken = await connect(two.host, "cp-2");
  broken.socket.send("{");
  expect(await broken.closed).toBe("failed");

  const exited = once(two.child, "exit");
  two.child.kill("SIGTERM");
  expect(await second.closed).toBe("stopped");
  expect(await exited).toEqual([0, null]);
  expect(await one.read("/chargers")).toEqual([]);
});
