/** The devices example: its own test, and its servers on PostgreSQL with devices on WebSockets. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { expect, inject, onTestFinished, test } from "vitest";
import { WebSocket } from "ws";
import { type Command, LEASE_MS } from "../../examples/devices/protocol.js";
import { freePort } from "../support/ports.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

const PATIENT = { timeout: 60_000 };
const LIMIT_WATTS = 30_000;

/** What a device prints: a command, the time of its arrival, and the meter at that time. */
type Line = Command & { atMs: number; wh?: number };
type Device = ReturnType<typeof startDevice>;

function start(name: string, args: readonly string[], env: NodeJS.ProcessEnv = {}) {
  const file = join(inject("programs"), `examples/devices/${name}.js`);
  const child = spawn(process.execPath, [file, ...args], {
    env: { ...process.env, ...env },
    stdio: ["pipe", "pipe", "inherit"],
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  return child;
}

async function startReplica(connectionString: string, port = "0") {
  const child = start("server", [], { DATABASE_URL: connectionString, PORT: port });
  let output = "";
  child.stdout.on("data", (text: Buffer) => (output += text.toString()));
  await expect.poll(() => output, PATIENT).toContain("listening on");
  const [, host = ""] = /listening on http:\/\/(\S+)/.exec(output) ?? [];
  const read = async (path: string): Promise<unknown> => (await fetch(`http://${host}${path}`)).json();
  return { child, host, read };
}

function startDevice(id: string, hosts: readonly string[]) {
  const child = start("device", [`north/${id}`, ...hosts.map((host) => `ws://${host}`)]);
  const lines: Line[] = [];
  createInterface(child.stdout).on("line", (line) => lines.push(JSON.parse(line) as Line));
  const grants = () => lines.filter((line) => line.type === "grant");
  return { id, lines, grants, unplug: () => child.stdin.write("\n") };
}

/** Waits until each device has charged with an equal share that it asked for after this call. */
async function expectEqualShares(devices: readonly Device[]): Promise<void> {
  const sinceMs = Date.now();
  const hasCharged = ({ grants }: Device) => {
    const equal = grants().filter(
      ({ askedAtMs, watts }) => askedAtMs > sinceMs && watts === LIMIT_WATTS / devices.length,
    );
    return equal[0]?.wh !== equal.at(-1)?.wh;
  };
  await expect.poll(() => devices.filter((device) => !hasCharged(device)).map(({ id }) => id), PATIENT).toEqual([]);
}

/** The most that the devices were ever allowed to draw together. That sum rises only when a grant arrives. */
function peakWatts(devices: readonly Device[]): number {
  const wattsAt = (nowMs: number, { grants }: Device) => {
    const grant = grants().findLast(({ atMs }) => atMs <= nowMs);
    return grant !== undefined && nowMs < grant.askedAtMs + LEASE_MS ? grant.watts : 0;
  };
  const arrivals = devices.flatMap(({ grants }) => grants());
  return Math.max(...arrivals.map(({ atMs }) => devices.reduce((sum, device) => sum + wattsAt(atMs, device), 0)));
}

async function connect(host: string, id: string) {
  const socket = new WebSocket(`ws://${host}/north/${id}`);
  const closed = new Promise<string>((resolve) => socket.on("close", (_, reason) => resolve(reason.toString())));
  await once(socket, "open");
  return { socket, closed };
}

test.for([
  { name: "grid.test.ts", count: 3 },
  { name: "generated.test.ts", count: 1 },
])("its $name passes", async ({ name, count }) => {
  const file = join(import.meta.dirname, "../../examples/devices", name);
  const { stdout } = await promisify(execFile)("npx", ["tsx", "--test", "--test-reporter=tap", file]);
  expect(stdout).toContain(`# pass ${count}`);
});

test(
  "a site keeps its limit and each session is billed once, through a kill and a deploy",
  { timeout: 240_000 },
  async () => {
    await using postgres = await startPostgres(await findPostgres());
    const one = await startReplica(postgres.connectionString); // the first replica runs the sites
    const two = await startReplica(postgres.connectionString);
    const hosts = [one.host, two.host, `127.0.0.1:${await freePort()}`] as const;
    const early = startDevice("cp-1", hosts);
    const middle = startDevice("cp-2", hosts.toReversed());
    const late = startDevice("cp-3", hosts);
    const last = startDevice("cp-4", hosts.toReversed());
    const devices = [early, middle, late, last];
    await expect.poll(() => two.read("/chargers"), PATIENT).toHaveLength(4);
    for (const { id } of devices) {
      const { status } = await fetch(`http://${two.host}/sessions/s-${id}?charger=${id}&account=ada`, {
        method: "PUT",
      });
      expect(status).toBe(202);
    }
    await expectEqualShares(devices);

    one.child.kill("SIGKILL");
    early.unplug();
    await once(one.child, "exit");
    await expectEqualShares([middle, late, last]);

    const three = await startReplica(postgres.connectionString, new URL(`http://${hosts[2]}`).port);
    two.child.kill("SIGTERM");
    middle.unplug();
    expect(await once(two.child, "exit")).toEqual([0, null]);
    await expectEqualShares([late, last]);

    late.unplug();
    last.unplug();
    let totalCents = 0;
    for (const { id, lines } of devices) {
      const receipt = () => lines.find((line) => line.type === "receipt");
      await expect.poll(receipt, PATIENT).toBeDefined();
      const { wh = 0, cents } = receipt() ?? {};
      expect(wh).toBeGreaterThan(0);
      expect(cents).toBe(Math.round((wh * 40) / 1_000));
      expect(await three.read(`/sessions/s-${id}`)).toEqual({ state: "billed", wh });
      totalCents += cents ?? 0;
    }
    await expect.poll(() => three.read("/accounts/ada"), PATIENT).toEqual({ cents: totalCents });
    expect(peakWatts(devices)).toBe(LIMIT_WATTS);
  },
);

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
