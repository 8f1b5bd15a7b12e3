/** `npm run demo`: its two acts, its exit codes, and that it leaves no process or folder behind. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, inject, onTestFinished, test } from "vitest";
import { compare, type Entry, EXPECTED } from "../../examples/demo/records.js";
import { startNatsServer } from "../support/servers/nats-server.js";

const ROOT = join(import.meta.dirname, "../..");

/** Starts the command in a process group of its own, as a terminal does. */
function start(command: string, args: readonly string[]) {
  const temporary = mkdtempSync(join(tmpdir(), "demo-test-"));
  const env = { ...process.env, TMPDIR: temporary, ALREADY_BUILT: "1", NATS_URL: "" };
  const child = spawn(command, args, { cwd: ROOT, env, detached: true });
  onTestFinished(() => {
    child.kill("SIGKILL");
    rmSync(temporary, { recursive: true });
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text: Buffer) => (output += text.toString()));
  const closed = once(child, "close");
  return {
    /** Resolves with the pattern's first group, once it has been printed. */
    async printed(pattern: RegExp): Promise<string> {
      while (!pattern.test(output)) await once(child.stdout, "data");
      return pattern.exec(output)?.[1] ?? "";
    },
    pressCtrlC: () => process.kill(-Number(child.pid), "SIGINT"),
    async ended() {
      const [code] = (await closed) as [number];
      expect(readdirSync(temporary).filter((name) => name.startsWith("fractal-tree"))).toEqual([]);
      for (const [pid] of output.matchAll(/(?<=Process )\d+/g))
        expect(() => process.kill(Number(pid), 0)).toThrow("ESRCH");
      return { code, output };
    },
  };
}

const startDemo = (...args: readonly string[]) =>
  start(process.execPath, [join(inject("programs"), "examples/demo/main.js"), ...args]);

test("npm run demo restarts a killed child, and then bills through a crash without losing or doubling", async () => {
  const { code, output } = await start("npm", ["run", "--silent", "demo"]).ended();
  const [tree, billing] = output.split("Act 2");
  const recoveries = tree?.split("kill -9").slice(1) ?? [];
  expect(recoveries).toHaveLength(3);
  for (const recovery of recoveries) {
    expect(recovery).toMatch(/restarts orders after a backoff of \d+ ms/);
    expect(recovery).toMatch(/-> DEGRADED.*stock still answers.*Process \d+ runs shop\.orders/s);
    expect(recovery).toContain("DEGRADED -> SYNCHRONIZED");
    const states = [...recovery.matchAll(/shop's machine is (\w+)/g)].map(([, state]) => state);
    expect(states).toEqual(["closed", "holdingOrder", "open"]);
  }
  expect(tree).toMatch(/orders → shop: COORD_READY\n.*shop\.orders: COORD_INIT\n.*COORD_READY SYNCHRONIZED/s);
  expect(tree?.match(/COORD_STATUS SYNCHRONIZED, after \d+ ms/g)).toHaveLength(4);
  expect(tree).toMatch(/COORD_COMMAND reserve, 20 times in [12] batch/);
  expect(tree).toMatch(/\(till, report\) throws TypeError: Reduce of empty.*\n.*\(fixedTill, report\) passes/);
  expect(billing).toMatch(/kill -9 \d+.*idempotency key: [1-9].*monthly charges +450 +450 +0 +0\n.*Nothing was lost/s);
  expect(output).not.toContain("Warning");
  expect(code).toBe(0);
});

test("with --servers, each process of the first act connects to NATS", async () => {
  await using server = await startNatsServer();
  const demo = startDemo("--servers", server.url);
  await demo.printed(/heartbeats slow down/);
  const connections = await fetch(`${server.monitoringUrl}/connz`);
  expect(await connections.json()).toMatchObject({ num_connections: 4 });
  await demo.printed(/COORD_COMPLETE, 20 times.*has created/s);
  demo.pressCtrlC();
  expect(await demo.ended()).toEqual({ code: 130, output: expect.not.stringMatching(/Warning|failed/) as string });
});

test("with --stay it serves the dashboard until Ctrl-C", async () => {
  const demo = startDemo("--stay");
  const url = await demo.printed(/The dashboard is at (\S+)\n/);
  expect((await fetch(url)).status).toBe(200);
  demo.pressCtrlC();
  expect(await demo.ended()).toEqual({ code: 130, output: expect.stringMatching(/Ctrl-C to stop\.\n$/) as string });
});

test("Ctrl-C during the first act ends the tree's processes, and skips the second act", async () => {
  const demo = startDemo();
  await demo.printed(/runs shop\.mail/);
  demo.pressCtrlC();
  expect(await demo.ended()).toEqual({ code: 130, output: expect.not.stringMatching(/Act 2|failed/) as string });
});

test("Ctrl-C during the work ends it without a count", async () => {
  const demo = startDemo();
  await demo.printed(/has created/);
  demo.pressCtrlC();
  expect(await demo.ended()).toEqual({ code: 130, output: expect.not.stringContaining("doubled") as string });
});

test("it shows what is missing and exits with 1 if the work does not finish", async () => {
  const demo = startDemo();
  process.kill(Number(await demo.printed(/Process (\d+) has created/)), "SIGKILL");
  const { code, output } = await demo.ended();
  expect(output).toMatch(/receipts +450 +\d+ +[1-9]\d* +0\n/);
  expect(output).toContain("has ended by itself");
  expect(code).toBe(1);
});

test.each(["--processes", "--servers"])("it rejects %s with a usage line", async (flag) => {
  const output = expect.stringMatching(new RegExp(`${flag}.*\nusage: npm run demo `)) as string;
  expect(await startDemo(flag).ended()).toEqual({ code: 2, output });
});

test("the count finds a lost charge beside a doubled one", () => {
  const isCharge = ({ kind, customer }: Entry): boolean => kind === "monthly charges" && customer === "customer-1";
  const recorded = EXPECTED.map((entry) => (isCharge(entry) && entry.month === 2 ? { ...entry, month: 1 } : entry));
  expect(compare(recorded).filter(({ lost, doubled }) => lost + doubled > 0)).toEqual([
    { kind: "monthly charges", expected: 450, found: 450, lost: 1, doubled: 1 },
  ]);
});
