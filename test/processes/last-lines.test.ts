/** The last log lines reach a reader that takes nothing until the program is ending. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import type { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { needsPosix } from "../support/needs-posix.js";
import { sample } from "../support/sample.js";
import { programUrl } from "./program-url.js";

const COUNT = 40;

async function untilEnding(told: object) {
  needsPosix("non-blocking pipes");
  const args = [fileURLToPath(programUrl("last-lines.mjs")), JSON.stringify({ count: COUNT, ...told })];
  const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "pipe", "pipe"] });
  onTestFinished(() => void child.kill("SIGKILL"));
  const exited = once(child, "exit");
  const [stdout, stderr] = [child.stdout as Readable, child.stderr as Readable];
  // Node discards the output of an ended process unless somebody listens.
  for (const stream of [stdout, stderr]) stream.on("readable", () => {});
  await once(child.stdio[3] as Readable, "data");
  return { exited, read: () => Promise.all([text(stdout), text(stderr)]) };
}

function eventsIn(output: string): readonly { event: string; count?: number }[] {
  return output
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line) as { event: string });
}

const CASES = [
  ["main", "exit"],
  ["main", "throw"],
  ["thread", "exit"],
  ["process", "throw"],
];

it.each(CASES)("writes every line of pino, in %s at %s", async (place, ending) => {
  const [stdout] = await (await untilEnding({ place, ending, logger: "info" })).read();
  // A child process and its parent share the pipe, so one may interrupt a line of the other.
  expect(stdout.match(/"handler\.failed"/g)).toHaveLength(COUNT);
  if (place !== "process") expect(eventsIn(stdout).length).toBeGreaterThan(COUNT);
});

it.each(sample(CASES.toReversed(), 2))(
  "writes every warning of the default log, in %s at %s",
  async (place, ending) => {
    const [, stderr] = await (await untilEnding({ place, ending })).read();
    expect(new Set(stderr.match(/card \d+ is declined/g)).size).toBe(COUNT);
  },
);

it("drops lines beyond its bound, and counts them", async () => {
  const count = 600;
  const [stdout] = await (await untilEnding({ place: "main", ending: "exit", logger: "warn", count })).read();
  const events = eventsIn(stdout);
  const written = events.filter(({ event }) => event === "handler.failed").length;
  expect(Buffer.byteLength(stdout)).toBeLessThan(17 * 2 ** 20);
  expect(events.at(-1)).toMatchObject({ event: "log.dropped", count: count - written });
});

it("writes to stdout in a thread of the user's that has a logPort of its own", async () => {
  const { stdout } = await promisify(execFile)(process.execPath, [fileURLToPath(programUrl("own-log-port.mjs"))]);
  expect(stdout).toContain('"state.changed"');
});

it("exits with its own code although the reader never reads", async () => {
  const { exited } = await untilEnding({ place: "thread", ending: "exit", logger: "info" });
  expect(await exited).toEqual([7, null]);
});
