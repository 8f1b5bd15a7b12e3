/** The console example: its generated test, and its server and worker as processes over NATS. */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { on, once } from "node:events";
import { statSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, inject, onTestFinished, test } from "vitest";
import { WebSocket } from "ws";
import type { Frame } from "../../examples/console/session.js";
import { temporaryFolder } from "../package/user-shell.js";
import { needsPosix } from "../support/needs-posix.js";
import { startNatsServer } from "../support/servers/nats-server.js";

/** Prints lines of 64 kB for ever, each with its process id and number. For each, it adds a byte to a file of that id. */
const ENDLESS = `
  const { appendFileSync } = require("node:fs");
  (function print(number) {
    appendFileSync(process.argv[1] + "/" + process.pid, ".");
    process.stdout.write((process.pid + " " + number).padEnd(65_536) + "\\n", () => setImmediate(print, number + 1));
  })(0);`;

function start(url: string, name: string, ...args: string[]) {
  const file = join(inject("programs"), `examples/console/${name}.js`);
  const env = { ...process.env, NATS_URL: url, PORT: "0" };
  const child = spawn(process.execPath, [file, ...args], { env, stdio: ["ignore", "pipe", "inherit"] });
  onTestFinished(() => void child.kill("SIGKILL"));
  return child;
}

async function startConsole(url: string, ...script: string[]) {
  const server = start(url, "server");
  const [line] = (await once(server.stdout, "data")) as [Buffer];
  const worker = start(url, "worker", process.execPath, "--eval", ...script);
  return { server, worker, address: /ws:\S+/.exec(String(line))?.[0] ?? "" };
}

async function connect(address: string) {
  const socket = new WebSocket(address);
  onTestFinished(() => socket.terminate());
  // The socket pauses when the test takes no frames, so each client is as slow as its reader.
  const messages = on(socket, "message", { highWaterMark: 2 });
  await once(socket, "open");
  const next = async (): Promise<Frame> => JSON.parse(String((await messages.next()).value[0])) as Frame;
  return {
    socket,
    next,
    async nextNumbers(): Promise<number[]> {
      return ((await next()) as { line: string }).line.trim().split(" ").map(Number);
    },
    async nextStatus(): Promise<string> {
      for (let frame = await next(); ; frame = await next()) if ("status" in frame) return frame.status;
    },
  };
}

/** Starts `ENDLESS`, and returns its process id. */
async function run(client: Awaited<ReturnType<typeof connect>>): Promise<number> {
  client.socket.send("start");
  expect(await client.next()).toEqual({ status: "started" });
  const [pid, number] = await client.nextNumbers();
  expect(number).toBe(0);
  return pid as number;
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

async function expectGracefulStop(child: ChildProcess): Promise<void> {
  child.kill("SIGTERM");
  expect(await once(child, "exit")).toEqual([0, null]);
}

test("its generated test passes", async () => {
  const file = join(import.meta.dirname, "../../examples/console/generated.test.ts");
  const { stdout } = await promisify(execFile)(process.execPath, ["--import", "tsx", "--test-reporter=tap", file]);
  expect(stdout).toMatch(/^# pass 1\n# fail 0$/m);
});

test.for([
  { exitCode: 0, status: "finished" },
  { exitCode: 3, status: "failed" },
])("a client gets the lines, and then the status $status", async ({ exitCode, status }) => {
  needsPosix("signals");
  await using nats = await startNatsServer({ jetstream: true });
  const script = `console.log("a\\nb"); process.exitCode = ${exitCode};`;
  const { server, worker, address } = await startConsole(nats.url, script);
  const { socket, next } = await connect(address);
  socket.send("start");
  const frames = [await next(), await next(), await next(), await next()];
  expect(frames).toEqual([{ status: "started" }, { line: "a" }, { line: "b" }, { status }]);
  await expectGracefulStop(worker);
  await expectGracefulStop(server);
});

test("a slow client slows only its own program, which ends with the state, the connection or the server", async () => {
  needsPosix("signals");
  await using nats = await startNatsServer({ jetstream: true });
  await using counts = await temporaryFolder();
  const { server, worker, address } = await startConsole(nats.url, ENDLESS, counts.folder);
  const [slow, fast] = [await connect(address), await connect(address)];
  const [slowPid, fastPid] = [await run(slow), await run(fast)];

  for (let number = 1; number <= 600; number++) expect(await fast.nextNumbers()).toEqual([fastPid, number]);
  // Most of what the slow client's program has printed is in the buffers of its TCP connection.
  expect(statSync(join(counts.folder, String(slowPid))).size).toBeLessThan(250);
  for (let number = 1; number <= 250; number++) expect(await slow.nextNumbers()).toEqual([slowPid, number]);

  fast.socket.send("stop");
  expect(await fast.nextStatus()).toBe("stopped");
  await expect.poll(() => isAlive(fastPid)).toBe(false);

  expect(isAlive(slowPid)).toBe(true);
  slow.socket.terminate();
  await expect.poll(() => isAlive(slowPid)).toBe(false);

  const lastPid = await run(fast);
  const stopped = expectGracefulStop(server);
  fast.socket.removeAllListeners("message").resume();
  await stopped;
  await expect.poll(() => isAlive(lastPid)).toBe(false);
  await expectGracefulStop(worker);
});
