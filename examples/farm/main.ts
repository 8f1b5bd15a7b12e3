/**
 * Teaches: machines that ask each other, and programs that run under a lock. A build farm has a coordinator and two
 * runners, each in its own process. This file starts them, submits two pipelines, and stops a runner during a build.
 * It needs a NATS server with JetStream, such as `nats-server -js -a 127.0.0.1`:
 *
 *   NATS_URL=nats://127.0.0.1:4222 npx tsx examples/farm/main.ts
 *
 * Read pipeline.ts first, and then job.ts and dispatch.ts. generated.test.ts needs no server.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { extname, join } from "node:path";
import { startApp } from "fractal-tree/app";
import { type Command, pipeline } from "./pipeline.js";

function start(file: string, ...args: string[]): ChildProcess {
  const program = join(import.meta.dirname, file + extname(import.meta.filename));
  const child = spawn(process.execPath, [...process.execArgv, program, ...args], { stdio: "inherit" });
  process.on("exit", () => child.kill());
  return child;
}

async function stop(child: ChildProcess): Promise<void> {
  if (child.kill()) await once(child, "exit");
}

const script = (code: string): Command => ({ program: process.execPath, args: ["--eval", code] });
const compile = script("setTimeout(() => console.log('compiled'), 2_000)");

const coordinator = start("coordinator");
const nats = process.env["NATS_URL"] ?? "nats://127.0.0.1:4222";
const app = await startApp({ name: "farm", storage: "jetstream", nats, canBeRoot: false }); // waits for the coordinator
const runners = new Map(["r1", "r2"].map((name) => [name, start("runner", name)]));
const pipelines = app.actors.of(pipeline);

async function submit(commands: Command[]): Promise<string> {
  const id = randomUUID();
  await pipelines.create(id, { id, commands });
  return id;
}

async function printEnd(name: string, id: string): Promise<void> {
  const { value } = await pipelines.until(id, ({ tags }) => tags.includes("ended"));
  console.log(`the ${name} pipeline has ${value}`);
}

const first = await submit([compile, script("console.log('tested')")]);
const claimed = await pipelines.until(first, ({ context }) => context.claimedBy !== null);
for (const [name, child] of runners) {
  if (!claimed.context.claimedBy?.includes(`.${name}.`)) continue;
  console.log(`${name} has the first job, and is stopped`);
  await stop(child);
}
await printEnd("first", first);
await printEnd("second", await submit([script("process.exit(1)"), compile]));

await Promise.all([...runners.values()].map(stop));
await app.stop();
await stop(coordinator);
