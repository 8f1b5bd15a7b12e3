/** The farm example: its story, its generated test, and its processes under faults. */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { isDeepStrictEqual, promisify } from "node:util";
import { machineAt } from "fractal-tree";
import { startApp } from "fractal-tree/app";
import { expect, inject, onTestFinished, test, vi } from "vitest";
import type { job } from "../../examples/farm/job.js";
import { type Command, DISPATCHER, pipeline } from "../../examples/farm/pipeline.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { needsPosix } from "../support/needs-posix.js";
import { PATIENCE_MS, PATIENTLY } from "../support/patience.js";

const PATIENT = { timeoutMs: PATIENCE_MS };

/**
 * A build that runs until the test sends it an exit code, or goes away. It answers each "?" while it lives. It ignores
 * SIGTERM, so a successor that does not wait for its end finds it alive.
 */
const BUILD = `
  const [port, jobId] = process.argv.slice(1);
  process.on("SIGTERM", () => {});
  const socket = require("node:net").connect(Number(port), "127.0.0.1").on("close", () => process.exit(99));
  socket.write(JSON.stringify({ jobId, runnerPid: process.ppid }) + "\\n");
  require("node:readline").createInterface(socket).on("line", (line) => {
    if (line === "?") socket.write("alive\\n");
    else process.exit(Number(line));
  });`;

interface Run {
  readonly jobId: string;
  readonly runnerPid: number;
  readonly socket: Socket;
}

/** Records each run of `BUILD`, and each job whose earlier run still answers after a later one has started. */
async function keepBooks() {
  const runs: Run[] = [];
  const overlaps: string[] = [];
  const exitCodes = new Map<string, number>();
  const runsOf = (jobId: string) => runs.filter((run) => run.jobId === jobId);
  const tell = (jobId: string, line: string | number) => {
    for (const { socket } of runsOf(jobId)) if (socket.writable) socket.write(`${line}\n`);
  };

  const server = createServer((socket) => {
    socket.on("error", () => socket.destroy()); // a killed build resets its connection
    const lines = createInterface(socket).on("error", () => socket.destroy());
    lines.once("line", (line) => {
      const run = { ...(JSON.parse(line) as Omit<Run, "socket">), socket };
      lines.on("line", () => overlaps.push(run.jobId));
      tell(run.jobId, "?");
      runs.push(run);
      const exitCode = exitCodes.get(run.jobId);
      if (exitCode !== undefined) tell(run.jobId, exitCode);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => {
    for (const { socket } of runs) socket.destroy();
    server.close();
  });
  const port = String((server.address() as AddressInfo).port);

  return {
    overlaps,
    runsOf,
    running: () => runs.filter(({ socket }) => !socket.closed).map(({ jobId }) => jobId),
    commandOf: (jobId: string): Command => ({ program: process.execPath, args: ["--eval", BUILD, port, jobId] }),
    /** Ends the job's current run, and any later one. */
    end(jobId: string, exitCode: number): void {
      exitCodes.set(jobId, exitCode);
      tell(jobId, exitCode);
    },
    /** Waits until the job's latest run matches. */
    untilRun(jobId: string, matches: (run: Run) => boolean = () => true): Promise<Run> {
      return vi.waitUntil(() => runsOf(jobId).slice(-1).find(matches), PATIENTLY);
    },
  };
}

/** Also kills the processes that main.ts has started. */
function killGroup({ pid }: ChildProcess): void {
  try {
    if (pid !== undefined) process.kill(-pid, "SIGKILL");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}

function start(url: string, name: string, ...args: string[]) {
  const file = join(inject("programs"), `examples/farm/${name}.js`);
  const env = { ...process.env, NATS_URL: url };
  const detached = name === "main"; // it ends by itself, also if the test run is interrupted
  const child = spawn(process.execPath, [file, ...args], { env, stdio: ["ignore", "pipe", "inherit"], detached });
  onTestFinished(() => (detached ? killGroup(child) : void child.kill("SIGKILL")));
  return child;
}

async function expectGracefulStop(child: ChildProcess): Promise<void> {
  expect(child.kill("SIGTERM")).toBe(true);
  expect(await once(child, "exit")).toEqual([0, null]);
}

test("its generated test passes", async () => {
  const file = join(import.meta.dirname, "../../examples/farm/generated.test.ts");
  const { stdout } = await promisify(execFile)(process.execPath, ["--import", "tsx", "--test-reporter=tap", file]);
  expect(stdout).toMatch(/^# pass 1\n# fail 0$/m);
});

test("its story ends one pipeline on another runner, and fails the other", async () => {
  needsPosix("signals");
  await using nats = await startNatsServer({ jetstream: true });
  const main = start(nats.url, "main");
  const [output, exit] = await Promise.all([text(main.stdout), once(main, "exit")]);
  expect(exit).toEqual([0, null]);
  expect(output).toMatch(/r[12] has the first job, and is stopped\n/);
  expect(output).toMatch(/compiled\n[^]*tested\nthe first pipeline has passed\nthe second pipeline has failed\n$/);
});

test("every pipeline ends and no job runs twice at once, through a crash, SIGSTOP, a deploy and SIGTERM", async () => {
  needsPosix("signals");
  await using nats = await startNatsServer({ jetstream: true });
  const books = await keepBooks();
  const coordinator = start(nats.url, "coordinator");
  await using app = await startApp({ name: "farm", storage: "jetstream", nats: nats.url, canBeRoot: false });
  const runners = ["r1", "r2"].map((name) => ({ name, child: start(nats.url, "runner", name) }));
  const pipelines = app.actors.of(pipeline);

  function runnerOf({ runnerPid }: Run) {
    const runner = runners.find(({ child }) => child.pid === runnerPid);
    if (runner === undefined) throw new Error(`process ${runnerPid} is no runner`);
    return runner;
  }
  const machineOf = (run: Run) => machineAt<typeof job>(app.node, `${DISPATCHER}.${runnerOf(run).name}.${run.jobId}`);
  const untilMoved = ({ jobId, runnerPid }: Run) => books.untilRun(jobId, (run) => run.runnerPid !== runnerPid);
  const endOf = async (id: string) => (await pipelines.until(id, ({ tags }) => tags.includes("ended"), PATIENT)).value;

  // The pipeline "a" has a job for each fault. The first job of "b" stays unfinished through all of them.
  await pipelines.create("a", { id: "a", commands: ["a-0", "a-1", "a-2", "a-3"].map(books.commandOf) }, PATIENT);
  await pipelines.create("b", { id: "b", commands: ["b-0", "b-1"].map(books.commandOf) }, PATIENT);
  await books.untilRun("b-0");

  const crashed = await books.untilRun("a-0");
  await expect(machineOf(crashed).send({ type: "crash" }, PATIENT)).rejects.toThrow(/told to crash/);
  await books.untilRun("a-0", (run) => run !== crashed);
  books.end("a-0", 0);

  const frozen = await books.untilRun("a-1");
  runnerOf(frozen).child.kill("SIGSTOP");
  await untilMoved(frozen);
  runnerOf(frozen).child.kill("SIGCONT");
  // The runner finds its program killed. It must ask for the lock again, and not report a failed build.
  const hasRetried = async () => {
    if (books.runsOf("a-1").some((run) => run !== frozen && run.runnerPid === frozen.runnerPid)) return true;
    return isDeepStrictEqual((await machineOf(frozen).get()).value, { working: "locking" });
  };
  await expect.poll(hasRetried).toBe(true);
  books.end("a-1", 0);

  await books.untilRun("a-2");
  await expectGracefulStop(coordinator);
  books.end("a-2", 0); // no coordinator can take this result yet
  const successor = start(nats.url, "coordinator");

  // Both runners have outlasted the deploy, because each of them runs this job.
  const stopped = await books.untilRun("a-3");
  await expectGracefulStop(runnerOf(stopped).child);
  const last = await untilMoved(stopped);
  books.end("a-3", 0);
  books.end("b-0", 2);

  expect([await endOf("a"), await endOf("b")]).toEqual(["passed", "failed"]);
  await expectGracefulStop(runnerOf(last).child);
  await expect.poll(books.running).toEqual([]);
  expect(books.overlaps).toEqual([]);
  expect(books.runsOf("b-1")).toEqual([]);
  await app.stop();
  await expectGracefulStop(successor);
});
